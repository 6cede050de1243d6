package storage_test

import (
	"context"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"pontoon.dev/go-shim/raft"
	"pontoon.dev/go-shim/storage"
	"pontoon.dev/go-shim/transport"
)

// crashes is a Memory that keeps what a crash after each Save would leave.
type crashes struct {
	storage.Memory
	left []*storage.Memory
}

func (c *crashes) Save(change *raft.Change) error {
	err := c.Memory.Save(change)
	c.left = append(c.left, c.Copy())
	return err
}

// words is a state machine that remembers all commands.
type words struct{ said string }

func (w *words) Apply(entry raft.Entry) any {
	w.said += string(entry.Command)
	return w.said
}

func (w *words) Restore(snapshot raft.Snapshot) error {
	data, err := io.ReadAll(snapshot.State)
	w.said = string(data)
	return err
}

// serve runs the only server of a cluster until all of its log is applied, and then
// proposes a command.
func serve(t *testing.T, store raft.Storage, command string) string {
	t.Helper()
	config := raft.Config{ID: 1, Voters: []uint64{1}, ElectionTimeoutMin: 2 * time.Millisecond, ElectionTimeoutMax: 4 * time.Millisecond, HeartbeatInterval: time.Millisecond}
	fsm := &words{}
	node, err := raft.New(config, fsm, store, (&transport.Network{}).Endpoint(1))
	if err != nil {
		t.Fatal(err)
	}
	defer node.Close()
	for {
		result, err := node.Propose(context.Background(), []byte(command))
		if err != nil {
			time.Sleep(time.Millisecond) // not elected yet
			continue
		}
		said := result.Value.(string)
		if len(said)%5 == 0 {
			if err := node.Snapshot(result.Index, []byte(said)); err != nil {
				t.Fatal(err)
			}
		}
		return said
	}
}

// Whatever Save was the last one, the first into an empty storage too, a server goes on
// from it.
func TestEverySaveCanBeTheLast(t *testing.T) {
	store, want := &crashes{}, ""
	for i := range 12 {
		want += fmt.Sprint(i % 10)
		if said := serve(t, store, fmt.Sprint(i%10)); said != want {
			t.Fatalf("%q was said, not %q", said, want)
		}
	}
	if len(store.left) < 2*12 { // the vote; the term's first entry, perhaps with the command
		t.Errorf("%d saves", len(store.left))
	}
	for i, left := range store.left {
		before := len(serve(t, left, "x")) - 1
		if said := serve(t, left, "y"); said != want[:before]+"xy" {
			t.Fatalf("after a crash behind save %d %q was said", i+1, said)
		}
	}
}

// What each kind of change leaves, in memory and on disk.
func TestSaves(t *testing.T) {
	testSaves(t, &storage.Memory{})
	disk := open(t, t.TempDir())
	defer disk.Close()
	testSaves(t, disk.Group(1))
}

func testSaves(t *testing.T, m raft.Storage) {
	entries := func(term uint64, indexes ...uint64) (log []raft.LogEntry) {
		for _, index := range indexes {
			log = append(log, raft.LogEntry{Index: index, Term: term, Data: fmt.Appendf(nil, "%d of %d", index, term)})
		}
		return log
	}
	snapshot := func(index uint64) raft.StoredSnapshot {
		return raft.StoredSnapshot{Index: index, Term: 1, Data: []byte("state")}
	}
	for i, save := range []struct {
		change raft.Change
		want   raft.Stored
	}{
		{raft.Change{Term: 1, HasVote: true, VotedFor: 2}, raft.Stored{Term: 1, HasVote: true, VotedFor: 2}},
		{raft.Change{Term: 1, HasVote: true, VotedFor: 2, EntriesFrom: 1, Entries: entries(1, 1, 2, 3, 4)}, raft.Stored{Term: 1, HasVote: true, VotedFor: 2, Entries: entries(1, 1, 2, 3, 4)}},
		{raft.Change{Term: 2, Snapshot: snapshot(2)}, raft.Stored{Term: 2, Snapshot: snapshot(2), Entries: entries(1, 3, 4)}},
		{raft.Change{Term: 2, EntriesFrom: 4, Entries: entries(2, 4)}, raft.Stored{Term: 2, Snapshot: snapshot(2), Entries: append(entries(1, 3), entries(2, 4)...)}},
		{raft.Change{Term: 2, EntriesFrom: 4}, raft.Stored{Term: 2, Snapshot: snapshot(2), Entries: entries(1, 3)}},
		{raft.Change{Term: 2, Snapshot: snapshot(9), EntriesFrom: 10, Entries: entries(2, 10)}, raft.Stored{Term: 2, Snapshot: snapshot(9), Entries: entries(2, 10)}},
	} {
		if err := m.Save(&save.change); err != nil {
			t.Fatal(err)
		}
		for _, entry := range save.change.Entries {
			clear(entry.Data) // nothing of a change is kept
		}
		if got, err := m.Load(); err != nil || !reflect.DeepEqual(got, save.want) {
			t.Fatalf("after save %d: %+v, %v\nwant %+v", i+1, got, err, save.want)
		}
	}
	if err := m.Save(&raft.Change{Term: 1}); err == nil {
		t.Error("a node may forget its term")
	}
}

// A long log is kept as a plain list would keep it, wherever it is cut.
func TestMemoryKeepsALongLog(t *testing.T) {
	rng := rand.New(rand.NewPCG(1, 2))
	var m storage.Memory
	var want raft.Stored
	pad := strings.Repeat("-", 100)
	for term := uint64(1); term < 200; term++ {
		base, length := want.Snapshot.Index, uint64(len(want.Entries))
		change := raft.Change{Term: term}
		if term%3 == 0 {
			change.Snapshot = raft.StoredSnapshot{Index: base + 1 + rng.Uint64N(length+length/8+1), Term: term}
			want.Entries = want.Entries[min(change.Snapshot.Index-base, length):]
			want.Snapshot = change.Snapshot
			base, length = want.Snapshot.Index, uint64(len(want.Entries))
		}
		kept := length - min(rng.Uint64N(1500), length)
		change.EntriesFrom = base + kept + 1
		for i := range rng.Uint64N(3000) {
			change.Entries = append(change.Entries, raft.LogEntry{Index: change.EntriesFrom + i, Term: term, Data: fmt.Append(nil, term, i, pad[:rng.IntN(len(pad))])})
		}
		want.Term, want.Entries = term, append(want.Entries[:kept:kept], change.Entries...)
		if err := m.Save(&change); err != nil {
			t.Fatal(err)
		}
		for _, store := range []*storage.Memory{&m, m.Copy()} {
			got, err := store.Load()
			if same := func(a, b raft.LogEntry) bool { return reflect.DeepEqual(a, b) }; err != nil || got.Snapshot.Index != want.Snapshot.Index || !slices.EqualFunc(got.Entries, want.Entries, same) {
				t.Fatalf("after the save of term %d: %d entries from %d on, not %d from %d on, or others", term, len(got.Entries), got.Snapshot.Index+1, len(want.Entries), want.Snapshot.Index+1)
			}
		}
	}
}

func TestMemoryFails(t *testing.T) {
	var m storage.Memory
	fire := errors.New("disk on fire")
	m.Fail(fire)
	if err := m.Save(&raft.Change{Term: 1}); err != fire {
		t.Errorf("Save: %v", err)
	}
	if _, err := m.Load(); err != fire {
		t.Errorf("Load: %v", err)
	}
	m.Fail(nil)
	if stored, err := m.Load(); err != nil || stored.Term != 0 || m.Saves() != 0 {
		t.Errorf("%+v, %v", stored, err)
	}
}

func TestLoadedSnapshotIsACopy(t *testing.T) {
	var memory storage.Memory
	snapshot := raft.StoredSnapshot{Index: 1, Term: 1, Data: []byte("state"), Members: []byte("members")}
	if err := memory.Save(&raft.Change{Term: 1, Snapshot: snapshot}); err != nil {
		t.Fatal(err)
	}
	for range 2 {
		stored, err := memory.Load()
		if err != nil || !reflect.DeepEqual(stored.Snapshot, snapshot) {
			t.Fatalf("%+v, %v", stored.Snapshot, err)
		}
		clear(stored.Snapshot.Data)
		clear(stored.Snapshot.Members)
	}
}
