package observer

import (
	"bytes"
	"errors"
	"fmt"
	"math/rand/v2"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"pontoon.dev/go-shim/internal/core"
	"pontoon.dev/go-shim/trace"
)

// cluster is a service of several processes in virtual time: real cores, whose network,
// disks and processes fail, and whose members come and go. Each life of a process records
// a file of its own.
type cluster struct {
	t       *testing.T
	dir     string
	dice    *rand.Rand
	begun   time.Time
	servers []*server // also those that do not run
	flying  []flight
	apart   []uint64 // these are cut off from the others
}

// server is a member, one that was, or one that may become one.
type server struct {
	id       uint64
	voters   []uint64 // the first ones of the cluster
	disk     core.Stored
	core     *core.Node // nil while it does not run
	observer *Node
	recorder *trace.Recorder
	lives    int
	step     core.Step
	work     *core.Work // that is being written
	written  uint64     // when it will be, ms
	applied  uint64
}

// flight is a message under way.
type flight struct {
	at, from, to uint64
	data         []byte
}

// now moves virtual time on a little, so that no two events have the same one.
func (c *cluster) now() uint64 {
	time.Sleep(time.Microsecond)
	return uint64(time.Since(c.begun) / time.Millisecond)
}

func (c *cluster) server(id uint64) *server {
	at := slices.IndexFunc(c.servers, func(s *server) bool { return s.id == id })
	return c.servers[at]
}

// start starts a server's process.
func (c *cluster) start(s *server) {
	s.lives++
	limit := int64(0)
	if c.dice.IntN(4) == 0 {
		limit = 20_000 // full soon, so that it goes on in another file
	}
	recorder, err := trace.Create(filepath.Join(c.dir, fmt.Sprintf("%x-%d.trace", s.id, s.lives)), limit)
	if err != nil {
		c.t.Fatal(err)
	}
	s.recorder, s.observer = recorder, process(recorder, s.id)
	s.core, err = core.Make(core.Config{ID: s.id, Voters: s.voters, Seed: c.dice.Uint64(), Service: true, Trace: true}, &s.disk, c.now())
	if err != nil {
		c.t.Fatal(err)
	}
	state, err := s.core.State()
	if err != nil {
		c.t.Fatal(err)
	}
	s.observer.Made(&state)
	s.applied = state.SnapshotIndex
	c.settle(s, s.core.Tick)
}

// kill ends a process. What it was writing may be on its disk all the same.
func (c *cluster) kill(s *server) {
	if s.work != nil && c.dice.IntN(2) == 0 {
		s.save()
	}
	s.core.Free()
	s.core, s.work = nil, nil
	s.recorder.Close()
}

// settle makes a call, and does what follows from it but for writes, which take time.
func (c *cluster) settle(s *server, call func(nowMS uint64) (core.Step, error)) {
	step, err := call(c.now())
	switch {
	case errors.Is(err, core.ErrNotLeader), errors.Is(err, core.ErrBusy), errors.Is(err, core.ErrMembers), errors.Is(err, core.ErrUnknownPeer):
		return
	case err != nil:
		c.t.Fatalf("server %x: %v", s.id, err)
	}
	c.record(s)
	s.step = step
	if s.work == nil && step.Work {
		c.begin(s)
	}
	if s.step.Apply {
		c.apply(s)
	}
}

// record passes the core's events to the observer.
func (c *cluster) record(s *server) {
	events, err := s.core.Events()
	if err != nil {
		c.t.Fatalf("server %x: %v", s.id, err)
	}
	s.observer.Told(events, time.Now())
}

// begin takes a batch of work. It is written some time later.
func (c *cluster) begin(s *server) {
	work, err := s.core.Work(c.now())
	if errors.Is(err, core.ErrNoWork) {
		return
	}
	if err != nil {
		c.t.Fatalf("server %x: %v", s.id, err)
	}
	c.record(s)
	c.send(s, work.Early)
	s.work, s.written = work, c.now()
	if work.Persist != nil {
		s.written += 1 + c.dice.Uint64N(5)
	}
}

// finish ends the batch that is being written.
func (c *cluster) finish(s *server) {
	s.save()
	sequence := s.work.Sequence
	messages := slices.Clone(s.work.Messages)
	for i := range messages {
		messages[i].Data = bytes.Clone(messages[i].Data)
	}
	s.work = nil
	c.settle(s, func(now uint64) (core.Step, error) {
		step, err := s.core.WorkDone(now, sequence)
		c.send(s, messages) // they take a while
		return step, err
	})
}

// save puts what is being written on the disk.
func (s *server) save() {
	from := s.work.Persist
	if from == nil {
		return
	}
	s.disk.Term, s.disk.HasVote, s.disk.VotedFor, s.disk.CommitIndex = from.Term, from.HasVote, from.VotedFor, from.CommitIndex
	if index := from.Snapshot.Index; index > 0 {
		s.disk.Snapshot = core.Snapshot{Index: index, Term: from.Snapshot.Term, Data: bytes.Clone(from.Snapshot.Data), Members: bytes.Clone(from.Snapshot.Members)}
		s.disk.Entries = slices.DeleteFunc(s.disk.Entries, func(e core.Entry) bool { return e.Index <= index })
	}
	if from.EntriesFrom > 0 {
		s.disk.Entries = slices.DeleteFunc(s.disk.Entries, func(e core.Entry) bool { return e.Index >= from.EntriesFrom })
		for _, e := range from.Entries {
			e.Data = bytes.Clone(e.Data)
			s.disk.Entries = append(s.disk.Entries, e)
		}
	}
	s.disk.EntriesFrom = 0
	if len(s.disk.Entries) > 0 {
		s.disk.EntriesFrom = s.disk.Entries[0].Index
	}
}

// apply gives the state machine what is committed. Now and then it takes a snapshot.
func (c *cluster) apply(s *server) {
	for {
		apply, err := s.core.Apply(1 << 10)
		if errors.Is(err, core.ErrNoWork) {
			return
		}
		if err != nil {
			c.t.Fatalf("server %x: %v", s.id, err)
		}
		c.record(s)
		changes := false
		if apply.Snapshot.Index > 0 {
			s.applied = apply.Snapshot.Index
		}
		for _, e := range apply.Entries {
			s.applied, changes = e.Index, e.Change
		}
		s.core.ApplyDone()
		if changes {
			c.settle(s, func(now uint64) (core.Step, error) { return s.core.ApplyChange(now, true) })
		}
		if c.dice.IntN(20) == 0 && s.applied > 0 {
			c.settle(s, func(now uint64) (core.Step, error) {
				step, err := s.core.Snapshot(now, s.applied, []byte("state"))
				if errors.Is(err, core.ErrOutOfRange) {
					return s.core.Tick(now)
				}
				return step, err
			})
		}
	}
}

// send puts messages on their way; one in twenty is lost.
func (c *cluster) send(s *server, messages []core.Message) {
	now := c.now()
	for _, m := range messages {
		if c.dice.IntN(20) > 0 {
			c.flying = append(c.flying, flight{now + 1 + c.dice.Uint64N(4), s.id, m.To, bytes.Clone(m.Data)})
		}
	}
}

// next does what is due first, and returns when that was; nothing is done after until.
func (c *cluster) next(until uint64) uint64 {
	due, do := until, func() {}
	for i, m := range c.flying {
		if m.at < due {
			due, do = m.at, func() {
				c.flying = slices.Delete(c.flying, i, i+1)
				c.arrive(m)
			}
		}
	}
	for _, s := range c.servers {
		switch {
		case s.core == nil:
		case s.work != nil && s.written < due:
			due, do = s.written, func() { c.finish(s) }
		case s.work == nil && s.step.DeadlineMS < due:
			due, do = s.step.DeadlineMS, func() { c.tick(s) }
		}
	}
	if now := c.now(); now < due {
		time.Sleep(time.Duration(due-now) * time.Millisecond)
	}
	do()
	return due
}

func (c *cluster) tick(s *server) {
	c.settle(s, s.core.Tick)
	s.step.DeadlineMS = max(s.step.DeadlineMS, c.now()+1)
}

func (c *cluster) arrive(m flight) {
	s := c.server(m.to)
	if s.core == nil || slices.Contains(c.apart, m.from) != slices.Contains(c.apart, m.to) {
		return
	}
	c.settle(s, func(now uint64) (core.Step, error) { return s.core.Receive(now, 0, m.data) })
}

// run lets time pass, in which servers give signs of life.
func (c *cluster) run(ms uint64) {
	for until := c.now() + ms; c.next(until) < until; {
		for _, s := range c.servers {
			if s.core != nil {
				s.observer.Told(nil, time.Now())
			}
		}
	}
}
