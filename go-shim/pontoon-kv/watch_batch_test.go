package main

import (
	"bytes"
	"errors"
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"pontoon.dev/go-shim/pontoon-kv/internal/logclock"
	"pontoon.dev/go-shim/raft"
)

// The commands come from the table itself, so a new one is covered too. Every argument is also a watched key.
func TestEveryCommandDeclaresTheKeysThatItWrites(t *testing.T) {
	words := bytes.Fields([]byte("a b c 1 50 NX EX PERSIST"))
	d := newDatabase()
	for name, c := range commands {
		if c.run == nil || name != c.name || name == "once" {
			continue
		}
		random, hasWritten := rand.New(rand.NewPCG(1, 2)), false
		for range 400 {
			args, count := [][]byte{[]byte(name)}, c.arity
			if count < 0 {
				count = random.IntN(4) - count
			}
			for len(args) < count {
				args = append(args, words[random.IntN(len(words))])
			}
			if c.first > 0 && random.IntN(2) == 0 {
				args = append(parseLines("ONCE client 1")[0], args...)
			}
			b := newBatch(1)
			b.noteWrites(args)
			for _, key := range changedKeys(t, d, random, words, args) {
				hasWritten = true
				if !b.mayWrite(key) {
					t.Fatalf("%q writes %q without declaring it", args, key)
				}
			}
		}
		if hasWritten != c.has(writes) {
			t.Errorf("%s has changed a key: %v, which contradicts its flags", name, hasWritten)
		}
	}
}

// changedKeys runs a command on a random state of these keys, and returns the keys whose watches it fails.
func changedKeys(t *testing.T, d *database, random *rand.Rand, keys, args [][]byte) (changed [][]byte) {
	d.once.Purge()
	watches, before := make([]watch, len(keys)), make([]value, len(keys))
	for i, key := range keys {
		d.remove(key)
		if random.IntN(3) > 0 {
			before[i] = value{data: []byte("7"), expires: random.Int64N(2) * 1e9}
			d.put(key, value{data: []byte("7"), expires: before[i].expires})
		}
		d.watch(&watches[i], [][]byte{key})
		defer d.unwatch(&watches[i])
	}
	lookup(args[0]).run(view{d, d.now}, args)
	for i, key := range keys {
		after, _ := d.get(key)
		if watches[i].isDirty {
			changed = append(changed, key)
		} else if !bytes.Equal(after.data, before[i].data) || after.expires != before[i].expires {
			t.Fatalf("%q changes %q without failing its watch", args, key)
		}
	}
	return changed
}

func (q *watchQueue) addWatching(d *database, key string, commands ...string) *queuedWrite {
	write := &queuedWrite{group: parseLines(commands...), watch: &watch{}, done: make(chan struct{})}
	d.watch(write.watch, [][]byte{[]byte(key)})
	q.add(write)
	return write
}

func TestWatchedTransactionWaitsBehindAWriteOfItsKey(t *testing.T) {
	for first, want := range map[string]int{
		"SET a 1": 2, "GET k": 2, "MSET a k": 2, "ONCE session:c 1 INCR a": 2, "SET a " + strings.Repeat("x", batchBytes): 1,
		"SET k 1": 1, "MSET a 1 k 1": 1, "RENAME a k": 1, "DEL a k": 1, "ONCE session:c 1 MSET a 1 k 1": 1, "FLUSHALL": 1,
	} {
		d, q := newDatabase(), &watchQueue{}
		apply(d, encode(1, guard{}, [][][]byte{opening([]byte("session:c"))}))
		q.addWatching(d, "a", first)
		second := q.addWatching(d, "k", "INCR k")
		if b := q.choose(d, 7); len(b.writes) != want || second.isDone {
			t.Errorf("%.30s: %d transactions share the entry, want %d; aborted: %v", first, len(b.writes), want, second.isDone)
		}
		if b := q.choose(d, 0); len(b.writes) > 0 {
			t.Errorf("%.30s: an entry without a guard has a transaction", first)
		}
	}
}

func TestVoidEntryAbortsOnlyTheExpiredWatch(t *testing.T) {
	d, q := newDatabase(), &watchQueue{}
	d.clock = logclock.New(func() time.Time { return time.UnixMilli(0) })
	d.put([]byte("soon"), value{expires: 1e9})
	d.put([]byte("late"), value{expires: 9e9})
	late, soon, never := q.addWatching(d, "late", "INCR n"), q.addWatching(d, "soon", "INCR n"), q.addWatching(d, "no", "INCR n")
	apply := func(index uint64, now int64) {
		b := q.choose(d, 7)
		q.settle(b.writes, d.Apply(raft.Entry{Index: index, Command: encode(now, b.guard, b.group)}), nil)
	}
	apply(8, 0)
	apply(7, 2e9)
	if len(q.next()) != 3 {
		t.Fatal("a void entry has finished a transaction")
	}
	apply(7, 2e9)
	if !errors.Is(soon.err, errWatchFailed) {
		t.Errorf("the expired watch ends with %v", soon.err)
	}
	for write, want := range map[*queuedWrite]string{late: "*1\r\n:1\r\n", never: "*1\r\n:2\r\n"} {
		if got := string(array(write.replies...).resp2()); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
