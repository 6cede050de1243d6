package main

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"io"
	"strings"
	"testing"

	"pontoon.dev/go-shim/raft"
)

// encodeV1 returns an entry of version 1, which only stored logs have.
func encodeV1(wall int64, commands [][][]byte) []byte {
	return appendCommands(binary.AppendUvarint(nil, uint64(wall)), commands)
}

// do executes a command that comes through the log at a time in milliseconds.
func do(d *database, now int64, line string) string {
	return apply(d, encode(now, guard{}, parseLines(line)))
}

func parseLines(lines ...string) (group [][][]byte) {
	for _, line := range lines {
		group = append(group, bytes.Fields([]byte(line)))
	}
	return group
}

func apply(d *database, entry []byte) string {
	replies := d.Apply(raft.Entry{Command: entry}).([]reply)
	return strings.TrimSpace(strings.ReplaceAll(string(replies[0].resp2()), "\r\n", " "))
}

// doV1 is do with an entry of version 1.
func doV1(d *database, now int64, line string) string {
	return apply(d, encodeV1(now, parseLines(line)))
}

func TestVersion1EntriesKeepTheirMeaning(t *testing.T) {
	d := newDatabase()
	for _, step := range []struct {
		now        int64
		line, want string
	}{
		{1, "SET a 1", "+OK"},
		{1, "GET a", "$1 1"},
		{1, "SET a 2 NX", "$-1"},
		{1, "SET b 2 XX", "$-1"},
		{1, "SET a 5 XX GET", "$1 1"},
		{1, "INCR a", ":6"},
		{1, "DECR new", ":-1"},
		{1, "INCRBY a 9223372036854775807", "-ERR increment or decrement would overflow"},
		{1, "APPEND a 0", ":2"},
		{1, "MGET a no new", "*3 $2 60 $-1 $2 -1"},
		{1, "SET t x EX 1", "+OK"},
		{1000, "TTL t", ":1"},
		{1000, "GET t", "$1 x"},
		{1001, "GET t", "$-1"},
		{900, "GET t", "$-1"}, // a new leader's clock is behind
		{1001, "SET t 7 PX 9", "+OK"},
		{1010, "INCR t", ":1"},
		{1010, "INCR t", ":2"},
		{1010, "SET t x EX 18446744073709552", "-ERR invalid expire time in 'set' command"},
		{1010, "DEL t", ":1"},
		{1001, "SET t x EX -18446744073709551", "-ERR invalid expire time in 'set' command"},
		{1001, "SET t x PX 0", "-ERR invalid expire time in 'set' command"},
		{1001, "SET t x NONSENSE", "-ERR syntax error"},
		{1001, "EXISTS a t a", ":2"},
		{1001, "DEL a t", ":1"},
		{1001, "GET", `-ERR wrong number of arguments for "get"`},
		{1001, "FLY away", `-ERR unknown command "FLY"`},
		{1001, "ONCE c1 1 INCR n", ":1"},
		{1001, "ONCE c1 1 INCR n", ":1"},
		{1001, "ONCE c1 2 INCR n", ":2"},
		{1001, "ONCE c1 1 INCR n", "-ERR a later request of this client was executed already"},
		{1001, "ONCE c1 3 once c2 1 INCR n", "-ERR once takes a client's short name, a number, and another command"},
		{1001, "ONCE c1 3 INCR", `-ERR wrong number of arguments for "incr"`},
		{1001, "ONCE c1 3 INCR n", ":3"},
		{1001, "SET z 007 EX 10 KEEPTTL", "+OK"},
		{1001, "TTL z", ":-1"},
		{1001, "INCR z", ":8"},
		{1001, "MSET z 1", `-ERR unknown command "MSET"`},
	} {
		if got := doV1(d, step.now, step.line); got != step.want {
			t.Errorf("%s at %d: %s, not %s", step.line, step.now, got, step.want)
		}
	}
}

// A snapshot is the state at the moment of Save, whatever happens while it is written.
func TestSnapshotsStandStill(t *testing.T) {
	d := newDatabase()
	for i := range 10_000 {
		do(d, 1, fmt.Sprintf("SET k%d v%d", i, i))
	}
	do(d, 1, "SET soon gone PX 500")
	do(d, 1, "ONCE c 7 INCR n")
	for range 2 {
		write, err := d.Save()
		if err != nil {
			t.Fatal(err)
		}
		from, to := io.Pipe()
		go func() { to.CloseWithError(write(to)) }()
		var snapshot bytes.Buffer
		for i := range 10_000 {
			io.CopyN(&snapshot, from, 10)
			do(d, 2, fmt.Sprintf("SET k%d changed", 9999-i))
		}
		if _, err := io.Copy(&snapshot, from); err != nil {
			t.Fatal(err)
		}
		d = newDatabase()
		if err := d.Restore(raft.Snapshot{State: bytes.NewReader(snapshot.Bytes())}); err != nil {
			t.Fatal(err)
		}
		for i := range 10_000 {
			if got, want := do(d, 1, fmt.Sprint("GET k", i)), fmt.Sprint("v", i); !strings.HasSuffix(got, " "+want) {
				t.Fatalf("k%d is %q, not %s", i, got, want)
			}
		}
		if got := do(d, 1, "ONCE c 7 INCR n"); got != ":1" {
			t.Errorf("a repeated request after a restore: %s", got)
		}
		if d.keys.count != 10_002 {
			t.Errorf("%d keys", d.keys.count)
		}
		for cut := range 100 { // between two records, and within one
			part := snapshot.Bytes()[:snapshot.Len()/2+cut]
			if err := newDatabase().Restore(raft.Snapshot{State: bytes.NewReader(part)}); err == nil {
				t.Error("half a snapshot is restored")
			}
		}
	}
}

// What a few commands can make is bounded.
func TestVersion1RepliesAreBounded(t *testing.T) {
	d := newDatabase()
	mib := strings.Repeat("x", 1<<20)
	doV1(d, 1, "SET k "+mib)
	if got := doV1(d, 1, "ONCE c 1 MGET"+strings.Repeat(" k", 100)); !strings.HasPrefix(got, "-ERR the reply is too large") {
		t.Errorf("a hundred MiB: %.50s", got)
	}
	if got := doV1(d, 1, "ONCE c 2 GET k"); len(got) < 1<<20 {
		t.Errorf("one MiB: %.50s", got)
	}
	if got := doV1(d, 1, "ONCE c 2 GET k"); !strings.HasPrefix(got, "-ERR executed already") {
		t.Errorf("one MiB, again: %.50s", got)
	}
	for range 20 {
		doV1(d, 1, "APPEND k "+mib)
	}
	if v, _ := d.get([]byte("k")); len(v.data) != valueMax {
		t.Errorf("a value has grown to %d bytes", len(v.data))
	}
	group := [][][]byte{}
	for range 10 {
		group = append(group, [][]byte{[]byte("GET"), []byte("k")})
	}
	if replies := d.Apply(raft.Entry{Command: encodeV1(1, group)}).([]reply); len(replies) != 4 {
		t.Errorf("%d replies of 16 MiB to one entry", len(replies))
	}
}

func TestExpiredKeysAreRemoved(t *testing.T) {
	d := newDatabase()
	for i := range 20_000 {
		do(d, int64(i), fmt.Sprintf("SET session:%d x PX 100", i))
		if i%10 == 0 {
			do(d, int64(i), fmt.Sprint("SET k", i, " x"))
		}
	}
	if d.keys.count < 2000 || d.keys.count > 3000 {
		t.Errorf("%d keys, of which 2100 have not expired", d.keys.count)
	}
}

// A leader's clock that was ahead for a while does not keep keys alive after that.
func TestClocksAreCorrected(t *testing.T) {
	d := newDatabase()
	do(d, 1_000, "SET a 1")
	do(d, 1_000_000_000, "SET a 2")
	do(d, 2_000, "SET lock me EX 10")
	if got := do(d, 11_000, "EXISTS lock"); got != ":1" {
		t.Error("it is gone after nine seconds")
	}
	if got := do(d, 12_000, "EXISTS lock"); got != ":0" {
		t.Error("it is there after ten seconds")
	}
}

// The client that has been silent for the longest time is forgotten, also after a restore.
func TestClientsAreForgotten(t *testing.T) {
	once := func(d *database, client int) string { return do(d, 1, fmt.Sprintf("ONCE c%d 1 INCR n", client)) }
	d := newDatabase()
	for i := range onceMax {
		once(d, i)
	}
	do(d, 1, "ONCE c0 2 INCR n")
	write, err := d.Save()
	if err != nil {
		t.Fatal(err)
	}
	var snapshot bytes.Buffer
	if err := write(&snapshot); err != nil {
		t.Fatal(err)
	}
	restored := newDatabase()
	if err := restored.Restore(raft.Snapshot{State: &snapshot}); err != nil {
		t.Fatal(err)
	}
	for _, d := range []*database{d, restored} {
		if got := once(d, onceMax); got != ":100002" {
			t.Errorf("a new client: %s", got)
		}
		if got := once(d, 2); got != ":3" {
			t.Errorf("a client that is remembered: %s", got)
		}
		if got := once(d, 1); got != ":100003" {
			t.Errorf("a client that is forgotten: %s", got)
		}
	}
}
