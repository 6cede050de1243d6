package main

import (
	"bytes"
	"cmp"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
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

// runOnDraft executes a command as a script does.
func runOnDraft(t *testing.T, d *draft, command string) reply {
	args := bytes.Fields([]byte(command))
	result, err := d.run(lookup(args[0]), args)
	if err != nil {
		t.Fatal(command, err)
	}
	return result
}

func TestScanAndDBSizeFollowTheWritesOfADraft(t *testing.T) {
	for seed := range uint64(20) {
		random, base, exists := rand.New(rand.NewPCG(seed, 1)), newDatabase(), map[string]bool{}
		for range random.IntN(300) {
			key := fmt.Sprint("k", random.IntN(300))
			do(base, 1, "SET "+key+" v")
			exists[key] = true
		}
		d := newDraft(base, func() error { return nil })
		for range 30 {
			d.savepoint()
			before := maps.Clone(exists)
			for range random.IntN(40) {
				switch key, kind := fmt.Sprint("k", random.IntN(300)), random.IntN(600); {
				case kind == 0:
					runOnDraft(t, d, "FLUSHALL")
					clear(exists)
				case kind < 300:
					runOnDraft(t, d, "SET "+key+" v")
					exists[key] = true
				case kind < 500:
					runOnDraft(t, d, "DEL "+key)
					delete(exists, key)
				default:
					runOnDraft(t, d, "GET "+key)
					runOnDraft(t, d, "DBSIZE")
				}
			}
			if random.IntN(4) == 0 {
				d.rollBack()
				exists = before
			}
			var listed []string
			for cursor, count := "", 1+random.IntN(300); cursor != "0"; {
				step := runOnDraft(t, d, fmt.Sprint("SCAN ", cmp.Or(cursor, "0"), " COUNT ", count))
				cursor = string(step.items[0].data)
				for _, key := range step.items[1].items {
					listed = append(listed, string(key.data))
				}
			}
			slices.Sort(listed)
			size := runOnDraft(t, d, "DBSIZE").number
			if !slices.Equal(listed, slices.Sorted(maps.Keys(exists))) || size != int64(len(exists)) {
				t.Fatalf("seed %d: DBSIZE is %d, and SCAN lists %d of %d keys", seed, size, len(listed), len(exists))
			}
		}
	}
}

// Each key that a draft hashes costs an allocation, if its name is long.
func TestScanAndDBSizeDoNotWalkTheDraft(t *testing.T) {
	base, prefix := newDatabase(), strings.Repeat("k", 100)
	d := newDraft(base, func() error { return nil })
	for i := range 3000 {
		do(base, 1, fmt.Sprint("SET ", prefix, i, " v"))
	}
	for i := range 6000 {
		runOnDraft(t, d, fmt.Sprint([]string{"DEL ", "GET ", "INCR "}[i%3], prefix, i))
	}
	for _, command := range []string{"SCAN 0", "DBSIZE"} {
		if count := testing.AllocsPerRun(3, func() { runOnDraft(t, d, command) }); count > 100 {
			t.Errorf("%s makes %v allocations", command, count)
		}
	}
	if listed := runOnDraft(t, d, "SCAN 0").items[1].items; len(listed) > 20 {
		t.Errorf("a step with the default count lists %d keys", len(listed))
	}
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
