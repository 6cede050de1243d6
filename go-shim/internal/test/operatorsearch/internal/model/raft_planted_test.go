package model

import (
	"errors"
	"fmt"
	"os"
	"strings"
	"sync"
	"testing"
	"time"

	"pontoon.dev/go-shim/internal/forward"
	"pontoon.dev/go-shim/raft"
	"pontoon.dev/go-shim/storage"
)

// alarmed takes the truncation of an uncommitted command for a contradiction.
type alarmed struct{ raft.Storage }

func (s alarmed) Save(change *raft.Change) error {
	stored, _ := s.Storage.Load()
	for _, old := range stored.Entries {
		for _, entry := range change.Entries {
			if entry.Index == old.Index && entry.Term != old.Term && writePattern.Match(old.Data) {
				return fmt.Errorf("%w: their histories differ", raft.ErrInvariant)
			}
		}
	}
	return s.Storage.Save(change)
}

// forgetful reports the index before the one that it has stored, so a restart applies an entry again.
type forgetful struct {
	*durableJournal
	hasStarted bool
}

func (f *forgetful) DurableIndex() (uint64, error) {
	index, err := f.durableJournal.DurableIndex()
	if !f.hasStarted && index > 0 {
		index--
	}
	f.hasStarted = true
	return index, err
}

// renumbering sends each forwarded batch twice, the second time as a new one.
type renumbering struct{ *server }

func (r renumbering) Send(to uint64, request []byte, done func([]byte, error)) {
	if m, ok := forward.Decode(request); ok && m.Kind == forward.Commands {
		m.Sequence *= 2
		r.server.Send(to, m.Encode(), func([]byte, error) {
			m.Sequence++
			r.server.Send(to, m.Encode(), done)
		})
		return
	}
	r.server.Send(to, request, done)
}

// retentive never forgets an address.
type retentive struct{ *server }

func (r retentive) SetAddress(id uint64, address string) {
	if address != "" {
		r.server.SetAddress(id, address)
	}
}

// plantedFaults has faulty libraries, the first six in the order of the properties.
var plantedFaults = []struct {
	name  string
	want  violation
	plant func(l *raftLibrary)
}{
	{"removal without a check", violation{noWorse, "a request ends the service"}, func(l *raftLibrary) {
		l.remove = (*raft.Node).ForceRemoveServer
	}},
	{"recovery that rejects an unfinished change", violation{notStranded, "Recover rejects a directory"}, func(l *raftLibrary) {
		l.recoverAt = func(config raft.Config, s raft.Storage, address string) error {
			stored, _ := s.Load()
			for _, entry := range stored.Entries {
				if stored.CommitIndex > 0 && entry.Index > stored.CommitIndex && strings.Contains(string(entry.Data), "host-") {
					return raft.ErrMembers
				}
			}
			return raft.RecoverAt(config, s, address)
		}
	}},
	{"corrupt log that is replaced by an empty one", violation{lastCopy, "a server starts without some of its files"}, func(l *raftLibrary) {
		l.open = func(path string) (*storage.Disk, error) {
			disk, err := storage.Open(path)
			if errors.Is(err, storage.ErrDamaged) {
				must(os.RemoveAll(path))
				return storage.Open(path)
			}
			return disk, err
		}
	}},
	{"alarm at every truncation", violation{noFalseAlarm, "ErrInvariant without a rollback"}, func(l *raftLibrary) {
		l.start = func(config raft.Config, fsm raft.FSM, s raft.Storage, transport raft.Transport) (*raft.Node, error) {
			return raft.New(config, fsm, alarmed{s}, transport)
		}
	}},
	{"health that stays good", violation{trueHealth, "a healthy server cannot read"}, func(l *raftLibrary) {
		var wasHealthy sync.Map
		l.health = func(node *raft.Node) error {
			if _, ok := wasHealthy.Load(node); ok {
				return nil
			}
			err := node.Health()
			if err == nil {
				wasHealthy.Store(node, true)
			}
			return err
		}
	}},
	{"recovery that keeps the address", violation{separateCopy, "a copy names a server of the original"}, func(l *raftLibrary) {
		l.recoverAt = func(config raft.Config, s raft.Storage, _ string) error { return raft.Recover(config, s) }
	}},
	{"forwarded batch that is appended again", violation{forwarding, "a write is applied twice"}, func(l *raftLibrary) {
		l.start = func(config raft.Config, fsm raft.FSM, s raft.Storage, transport raft.Transport) (*raft.Node, error) {
			if server, ok := transport.(*server); ok {
				transport = renumbering{server}
			}
			return raft.New(config, fsm, s, transport)
		}
	}},
	{"durable index that is too low", violation{forwarding, "a write is applied twice"}, func(l *raftLibrary) {
		l.start = func(config raft.Config, fsm raft.FSM, s raft.Storage, transport raft.Transport) (*raft.Node, error) {
			if durable, ok := fsm.(*durableJournal); ok {
				fsm = &forgetful{durableJournal: durable}
			}
			return raft.New(config, fsm, s, transport)
		}
	}},
}

func TestSearchFindsPlantedFaults(t *testing.T) {
	for _, fault := range plantedFaults {
		t.Run(fault.name, func(t *testing.T) {
			faulty := realRaft
			fault.plant(&faulty)
			pattern := ""
			if fault.want.property == lastCopy {
				pattern = onDisk + " .*delete-files" // other plans delete no file of a log
			}
			raftMode(faulty).Find(t, fault.want.String(), pattern)
		})
	}
}

// In this plan an empty server asks a follower and then the leader, and fails to join. A recovered copy of
// that cluster then adds it.
const addAfterFailedJoin = "2 memory bytes 0; join-through 0 0 9 6; recover 0 1 0 0; add 3 0 0 0"

func TestAddressKeptAfterJoinIsAViolation(t *testing.T) {
	faulty := realRaft
	faulty.start = func(config raft.Config, fsm raft.FSM, s raft.Storage, transport raft.Transport) (*raft.Node, error) {
		if server, ok := transport.(*server); ok {
			transport = retentive{server}
		}
		return raft.New(config, fsm, s, transport)
	}
	want := violation{separateCopy, "a server that joined a copy names a server of the original"}
	if o := raftMode(faulty).Run(t, addAfterFailedJoin); !o.Violates(want.String()) {
		t.Errorf("no violation of %v:\n%s", want, strings.Join(o.Transcript(), "\n"))
	}
}

func TestFailingPlanShrinksToOneStep(t *testing.T) {
	fault, faulty := plantedFaults[separateCopy-1], realRaft
	fault.plant(&faulty)
	m, want := raftMode(faulty), fault.want.String()
	for seed := 1; seed <= 2000; seed++ {
		if p := m.Plan(seed); len(p.Steps) >= 5 {
			if o := m.Execute(t, p); o.Violates(want) {
				text := m.Shrink(t, seed, want, o, 200*time.Millisecond)
				_, line, _ := strings.Cut(text, "-plan '")
				shrunk, err := m.Parse(strings.TrimSuffix(line, "'"))
				if err != nil || len(shrunk.Steps) != 1 || !m.Execute(t, shrunk).Violates(want) {
					t.Errorf("%v: %v shrinks to:\n%s", err, p, text)
				}
				return
			}
		}
	}
	t.Errorf("no violation of %v", fault.want)
}
