package storage_test

import (
	"bytes"
	"context"
	"errors"
	"strings"
	"testing"
	"time"

	"pontoon.dev/go-shim/raft"
	"pontoon.dev/go-shim/storage"
	"pontoon.dev/go-shim/transport"
)

var onlyVoter = raft.Config{ID: 1, Voters: []uint64{1}, ElectionTimeoutMin: 20 * time.Millisecond,
	ElectionTimeoutMax: 40 * time.Millisecond, HeartbeatInterval: 5 * time.Millisecond}

func newOnlyVoter(t *testing.T, config raft.Config, log raft.Storage) (*raft.Node, error) {
	node, err := raft.New(config, &words{}, log, new(transport.Network).Endpoint(1))
	if err == nil {
		t.Cleanup(func() { node.Close() })
	}
	return node, err
}

func mustStart(t *testing.T, log raft.Storage) *raft.Node {
	t.Helper()
	node, err := newOnlyVoter(t, onlyVoter, log)
	if err != nil {
		t.Fatal(err)
	}
	return node
}

// proposeAsLeader returns the result of a command, once the node leads.
func proposeAsLeader(node *raft.Node, command string) (any, error) {
	for ; ; time.Sleep(time.Millisecond) {
		if result, err := node.Propose(context.Background(), []byte(command)); !errors.Is(err, raft.ErrNotLeader) {
			return result.Value, err
		}
	}
}

func newDisk(t *testing.T) *storage.Disk {
	disk, err := storage.Open(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { disk.Close() })
	return disk
}

func wantOtherNode(t *testing.T, call string, err error) {
	t.Helper()
	if !errors.Is(err, raft.ErrConfig) || !strings.Contains(err.Error(), "another node") {
		t.Errorf("%s: got %v, want an ErrConfig that names the other node", call, err)
	}
}

func TestEmptyStorageOfARunningNodeIsNotInitialized(t *testing.T) {
	disk := newDisk(t)
	if _, err := newOnlyVoter(t, raft.Config{ID: 1, Join: true}, disk.Group(4)); err != nil {
		t.Fatal(err)
	}
	wantOtherNode(t, "Bootstrap", raft.Bootstrap(disk.Group(4), raft.Member{ID: 1}))
	_, err := raft.Restore(raft.Config{ID: 1}, disk.Group(4), "", bytes.NewReader(nil))
	wantOtherNode(t, "Restore", err)
}

// slowSave is a Memory whose saves wait until proceed is closed.
type slowSave struct {
	storage.Memory
	saving, proceed chan struct{}
}

func (s *slowSave) Save(change *raft.Change) error {
	select {
	case s.saving <- struct{}{}:
	case <-s.proceed:
	}
	<-s.proceed
	return s.Memory.Save(change)
}

func TestNewNodeWaitsForTheLastSaveOfAStoppedOne(t *testing.T) {
	log := &slowSave{saving: make(chan struct{}), proceed: make(chan struct{})}
	first := mustStart(t, log)
	<-log.saving
	first.Stop()
	time.AfterFunc(20*time.Millisecond, func() { close(log.proceed) })
	if term := mustStart(t, log).State().Term; term == 0 {
		t.Error("the new node has loaded the state from before that save")
	}
}

func TestStorageOfARunningNodeRejectsOtherWriters(t *testing.T) {
	disk, memory := newDisk(t), &storage.Memory{}
	for name, log := range map[string]func() raft.Storage{
		"a group":           func() raft.Storage { return disk.Group(4) },
		"an embedded group": func() raft.Storage { return struct{ *storage.Group }{disk.Group(5)} },
		"memory":            func() raft.Storage { return memory },
	} {
		t.Run(name, func(t *testing.T) {
			first := mustStart(t, log())
			if _, err := proposeAsLeader(first, "kept"); err != nil {
				t.Fatal(err)
			}
			_, newErr := newOnlyVoter(t, onlyVoter, log())
			wantOtherNode(t, "New", newErr)
			wantOtherNode(t, "Recover", raft.Recover(onlyVoter, log()))
			first.Stop() // Close is not needed
			if _, err := newOnlyVoter(t, raft.Config{ID: 2, Voters: []uint64{2}}, log()); !errors.Is(err, raft.ErrIdentity) {
				t.Errorf("another ID: got %v, want ErrIdentity", err)
			}
			if state, err := proposeAsLeader(mustStart(t, log()), ""); err != nil || !strings.Contains(state.(string), "kept") {
				t.Errorf("after a restart: %v, %v", state, err)
			}
		})
	}
}

func TestGroupOfARunningNodeIsNotDropped(t *testing.T) {
	disk := newDisk(t)
	node := mustStart(t, disk.Group(4))
	if err := disk.Drop(4); !errors.Is(err, storage.ErrInUse) {
		t.Errorf("got %v, want ErrInUse", err)
	}
	node.Stop()
	if err := disk.Drop(4); err != nil {
		t.Errorf("after Stop: %v", err)
	}
}

// A wrapper hides the Group from raft.New, so only a Save can find the other node.
func TestWrappedGroupDoesNotOverwriteAnother(t *testing.T) {
	disk := newDisk(t)
	first, second := struct{ raft.Storage }{disk.Group(4)}, struct{ raft.Storage }{disk.Group(4)}
	entry := func(data string) *raft.Change {
		return &raft.Change{Term: 1, EntriesFrom: 1, Entries: []raft.LogEntry{{Index: 1, Term: 1, Data: []byte(data)}}}
	}
	_, firstErr := first.Load()
	_, secondErr := second.Load()
	if err := errors.Join(firstErr, secondErr, first.Save(entry("first"))); err != nil {
		t.Fatal(err)
	}
	if err := second.Save(entry("second")); !errors.Is(err, storage.ErrInUse) {
		t.Errorf("got %v, want ErrInUse", err)
	}
	if stored, err := second.Load(); err != nil || string(stored.Entries[0].Data) != "first" {
		t.Fatalf("the log has %+v (%v)", stored.Entries, err)
	}
	if err := second.Save(&raft.Change{Term: 2}); err != nil {
		t.Errorf("after a new Load: %v", err)
	}
}

func TestMemoryRejectsWholeState(t *testing.T) {
	config := onlyVoter
	config.WholeState = true
	node, err := newOnlyVoter(t, config, &storage.Memory{})
	if err == nil {
		_, err = proposeAsLeader(node, "lost at a restart")
	}
	if err == nil || !strings.Contains(err.Error(), "leave Config.WholeState false") {
		t.Errorf("got %v, want an error that names the option", err)
	}
}

// incrementalOnly is a custom storage that does not know Change.WholeState.
type incrementalOnly struct{ raft.Storage }

func (s incrementalOnly) Save(change *raft.Change) error {
	known := *change
	known.WholeState, known.WholeSnapshot = nil, nil
	return s.Storage.Save(&known)
}

func TestStorageThatDroppedTheWholeStateDoesNotStartEmpty(t *testing.T) {
	config, log := onlyVoter, incrementalOnly{&storage.Memory{}}
	config.WholeState = true
	node, err := newOnlyVoter(t, config, log)
	if err == nil {
		_, err = proposeAsLeader(node, "lost")
	}
	if err != nil {
		t.Fatal(err)
	}
	node.Close()
	if _, err := newOnlyVoter(t, config, log); !errors.Is(err, raft.ErrConfig) {
		t.Errorf("got %v, want ErrConfig", err)
	}
}

func TestCustomStorageOfARunningNodeRejectsOtherWriters(t *testing.T) {
	disk := newDisk(t)
	pointer, value := &wrapper{group: disk.Group(4), target: rebuilt}, struct{ raft.Storage }{disk.Group(5)}
	for _, log := range []raft.Storage{pointer, value} {
		first := mustStart(t, log)
		_, err := newOnlyVoter(t, onlyVoter, log)
		wantOtherNode(t, "New", err)
		if _, err := proposeAsLeader(first, "kept"); err != nil {
			t.Fatal(err)
		}
		wantOtherNode(t, "Recover", raft.Recover(onlyVoter, log))
		first.Stop()
		if state, err := proposeAsLeader(mustStart(t, log), ""); err != nil || !strings.Contains(state.(string), "kept") {
			t.Errorf("after a restart: %v, %v", state, err)
		}
	}
}
