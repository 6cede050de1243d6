package main

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"

	"pontoon.dev/go-shim/raft"
)

// restoredCopy returns the database of a server that has started from a snapshot of d.
func restoredCopy(t *testing.T, d *database) *database {
	var state bytes.Buffer
	write, err := d.Save()
	if err == nil {
		err = write(&state)
	}
	restored := newDatabase()
	if err == nil {
		err = restored.Restore(raft.Snapshot{State: &state})
	}
	if err != nil {
		t.Fatal(err)
	}
	return restored
}

func TestScanReturnsNoKeyTwiceAcrossChangesAndRestores(t *testing.T) {
	stable := []string{"key56791", "key116912"}
	if position([]byte(stable[0])) != position([]byte(stable[1])) {
		t.Fatal("the first two keys must share a position")
	}
	d, random := newDatabase(), rand.New(rand.NewPCG(1, 2))
	for i := range 500 {
		stable = append(stable, fmt.Sprint("stable", i))
	}
	for _, key := range stable {
		do(d, 1, "SET "+key+" v")
	}
	seen := map[string]bool{}
	for cursor, calls := uint64(0), 0; calls == 0 || cursor != 0; calls++ {
		cursor = d.keys.scan(cursor, 1, func(key []byte, _ value) {
			if seen[string(key)] {
				t.Fatalf("call %d returns %s again", calls, key)
			}
			seen[string(key)] = true
		})
		do(d, 1, fmt.Sprint("DEL other", random.IntN(100)))
		do(d, 1, fmt.Sprint("SET other", random.IntN(100), " v"))
		do(d, 1, "SET "+stable[random.IntN(len(stable))]+" "+strings.Repeat("v", 1+random.IntN(2*inlineMax)))
		if calls%100 == 50 {
			d = restoredCopy(t, d)
		}
	}
	for _, key := range stable {
		if !seen[key] {
			t.Errorf("%s was not returned", key)
		}
	}
}
