package rig

import (
	"bytes"
	"encoding/gob"
	"fmt"
	"reflect"
	"strings"
	"time"
)

// Command is a command that a scenario has submitted with the Raft's Start method, and what has
// become of it.
type Command struct {
	Value any // the command that was passed to Start: an int or a string
	// Returned is true once the call of Start has returned. The Index, Term and Accepted fields
	// then hold its results.
	Returned    bool
	Index, Term int
	Accepted    bool
	// AppliedBy is the first server that applied the command, or nil.
	AppliedBy *Server

	server    *Server
	appliedAt int
}

func (cmd *Command) String() string { return describe(cmd.Value) }

func describe(command any) string {
	if text, ok := command.(string); ok {
		command, _, _ = strings.Cut(text, " ")
	}
	return fmt.Sprintf("command %.40s", fmt.Sprint(command))
}

// history is what all services have started and applied.
type history struct {
	commands map[any]*Command // by value
	log      map[int]applied  // by index
}

type applied struct {
	command any
	first   *Server
}

func newHistory() history { return history{map[any]*Command{}, map[int]applied{}} }

// firstCommand keeps commands apart from indexes and terms in a report.
const firstCommand = 101

// Has reports whether the server's service has applied a command, or a snapshot that covers it.
func (s *Server) Has(cmd *Command) bool { return cmd.AppliedBy != nil && s.Applied >= cmd.appliedAt }

// Start submits a new, unique command to the Raft of server s by calling its Start method. It waits
// for that call to return, but not for the command to commit.
func (c *Cluster) Start(s *Server) *Command { return c.StartLarge(s, 0) }

// StartLarge is like [Cluster.Start], but the command is a string of at least size bytes. If size
// is 0, the command is an int.
func (c *Cluster) StartLarge(s *Server, size int) *Command {
	cmd := c.start(s, size)
	c.await(func() bool { return cmd.Returned })
	return cmd
}

// GoStart is like [Cluster.Start], but does not wait for the Raft's Start method to return.
func (c *Cluster) GoStart(s *Server) *Command { return c.start(s, 0) }

func (c *Cluster) start(s *Server, size int) *Command {
	in, cmd := s.current, &Command{Value: firstCommand + len(c.commands), server: s}
	if size > 0 {
		cmd.Value = fmt.Sprint(cmd.Value, " ", strings.Repeat("x", size))
	}
	c.commands[cmd.Value] = cmd
	c.spawn(func() {
		var index, term int
		var accepted bool
		in.call("Start", func() { index, term, accepted = in.raft.start(cmd.Value) })
		cmd.Returned, cmd.Index, cmd.Term, cmd.Accepted = true, index, term, accepted
		in.lastCall = fmt.Sprintf("Start, with the result (%d, %d, %v)", index, term, accepted)
		c.checkIndex(cmd, cmd.AppliedBy, cmd.appliedAt)
	})
	return cmd
}

// checkIndex compares Start's result with where a server applied the command. They come in either order.
func (c *Cluster) checkIndex(cmd *Command, by *Server, index int) {
	switch {
	case !cmd.Returned || by == nil:
	case !cmd.Accepted:
		c.violate(startIndex, Facts{Index: index}, "Start on %v rejected %v, but %v applied it at index %d.", cmd.server, cmd, by, index)
	case cmd.Index != index:
		c.violate(startIndex, Facts{Index: index}, "Start on %v returned index %d for %v, but %v applied it at index %d.",
			cmd.server, cmd.Index, cmd, by, index)
	}
}

// PauseService keeps a server's service from receiving further messages on applyCh.
func (s *Server) PauseService() { s.resume = make(chan struct{}) }

// ResumeService undoes PauseService.
func (s *Server) ResumeService() {
	close(s.resume)
	s.resume, s.resumed = nil, time.Now()
}

// serve reads applyCh as the lab's harness does.
func (in *incarnation) serve(applyCh reflect.Value) {
	c := in.c
	if c.Lab.Year >= 2022 && !c.Lab.ReadsEarly {
		c.unlocked(func() { <-in.made })
	}
	for {
		var message reflect.Value
		var open bool
		c.unlocked(func() { message, open = applyCh.Recv() })
		if !open {
			return
		}
		if in.crashed() {
			continue
		}
		c.tracer.Receive(applyCh.Interface(), message.Interface())
		if resume := in.resume; resume != nil {
			c.unlocked(func() { <-resume })
		}
		in.awaitService()
		if in.crashed() {
			continue
		}
		if m := readApplyMsg(message, c.Lab.Year); m.isSnapshot {
			in.serially(func() { in.install(m) })
		} else if m.isCommand && in.apply(m) && in.SnapshotEvery > 0 && m.index%in.SnapshotEvery == 0 {
			in.serially(func() { in.snapshot(m.index) })
		}
		c.wake()
		if delay := in.ServiceDelay; delay > 0 {
			c.unlocked(func() { time.Sleep(delay) })
		}
	}
}

// apply checks a command, and reports whether it advances the service.
func (in *incarnation) apply(m applyMsg) bool {
	c := in.c
	var cmd *Command
	switch m.command.(type) {
	case int, string:
		cmd = c.commands[m.command]
	}
	if cmd == nil && m.index == 0 {
		return false // the log's dummy entry, which the harness ignores
	}
	earlier, known := c.log[m.index]
	if known && !reflect.DeepEqual(earlier.command, m.command) {
		c.violate(stateMachineSafety, Facts{Index: m.index}, "%v applied %s at index %d, where %v had applied %s.",
			in, describe(m.command), m.index, earlier.first, describe(earlier.command))
	}
	if cmd != nil {
		c.checkIndex(cmd, in.Server, m.index)
	}
	switch {
	case m.index == in.Applied+1:
	case m.index > in.Applied || m.index <= 0:
		c.violate(applyInOrder, Facts{Index: m.index}, "%v delivered index %d on applyCh when its service was at index %d.",
			in, m.index, in.Applied)
		return false
	case c.Lab.Year == 2021 && m.index <= in.Installed:
		return false // that year's lab tells services to expect this
	case c.Lab.Year > 2021 && in.overtaker(m.index) > 0:
		c.report(applyInOrder, Facts{Index: m.index, Overtaker: in.overtaker(m.index)},
			"%v delivered index %d on applyCh after the snapshot up to index %d.",
			in, m.index, in.overtaker(m.index))
		return false
	default:
		rule := applyOnce
		if c.Lab.Year <= 2021 {
			rule = applyOnceAdvice
		}
		c.report(rule, Facts{Index: m.index}, "%v delivered index %d on applyCh when its service was already at index %d.",
			in, m.index, in.Applied)
		return false
	}
	if !known {
		c.log[m.index] = applied{m.command, in.Server}
	}
	if cmd != nil && cmd.AppliedBy == nil {
		cmd.AppliedBy, cmd.appliedAt = in.Server, m.index
	}
	in.Applied, c.sinceProgress = m.index, 0
	return true
}

func (in *incarnation) install(m applyMsg) {
	c, accepted := in.c, true
	c.unlocked(func() { <-in.made })
	if in.raft.condInstall != nil && c.Lab.CondInstall {
		in.call("CondInstallSnapshot", func() { accepted = in.raft.condInstall(m.term, m.index, m.data) })
	}
	if !accepted || in.crashed() {
		return
	}
	switch index := snapshotIndex(m.data); {
	case index == 0 && m.index == 0 && len(m.data) == 0 && c.Lab.Year == 2021:
		return // an empty one at start-up does no harm in that year's tests
	case index == 0:
		c.violate(snapshotData, Facts{Index: m.index},
			"%v delivered a snapshot with SnapshotIndex %d and %d bytes of data that no service passed to Snapshot.",
			in, m.index, len(m.data))
	case index != m.index:
		c.violate(snapshotData, Facts{Index: m.index}, "%v delivered the snapshot up to index %d with SnapshotIndex %d.",
			in, index, m.index)
	case index < in.Applied:
		c.report(snapshotAdvances, Facts{Index: m.index},
			"%v delivered the snapshot up to index %d when its service was already at index %d.",
			in, index, in.Applied)
	}
	in.jumps = append(in.jumps, jump{in.Applied, m.index})
	in.Applied, in.Installed = m.index, m.index
}

// jump is a service's applied index before and after a snapshot on applyCh.
type jump struct{ from, to int }

// overtaker returns the index of the snapshot with which the service skipped an index, or 0.
func (in *incarnation) overtaker(index int) int {
	for _, j := range in.jumps {
		if j.from < index && index <= j.to {
			return j.to
		}
	}
	return 0
}

// Snapshot makes each of the given servers take a snapshot of the log up to and including the given
// index, by calling its Raft's Snapshot method. It waits until these calls have returned.
func (c *Cluster) Snapshot(index int, servers ...*Server) {
	for _, s := range servers {
		in, done := s.current, false
		c.Require(s.Applied >= index, "a service has not applied the entries of its snapshot")
		c.spawn(func() {
			in.snapshot(index)
			done = true
		})
		c.await(func() bool { return done })
	}
}

// GoSnapshot is like [Cluster.Snapshot], but does not wait for the Raft's Snapshot method to return.
// A service has one goroutine, so it reads no message meanwhile, and never goes back to an earlier snapshot.
func (c *Cluster) GoSnapshot(index int, s *Server) {
	in := s.current
	c.spawn(func() {
		in.awaitService()
		if !in.crashed() && index >= max(in.Installed, in.compacted) {
			in.serially(func() { in.snapshot(index) })
		}
	})
}

// awaitService waits until the service is in no call of the Raft.
func (in *incarnation) awaitService() {
	for in.busy != nil {
		busy := in.busy
		in.c.unlocked(func() { <-busy })
	}
}

// serially makes calls on behalf of the service, after awaitService.
func (in *incarnation) serially(calls func()) {
	in.busy = make(chan struct{})
	calls()
	close(in.busy)
	in.busy = nil
}

func (in *incarnation) snapshot(index int) {
	in.c.unlocked(func() { <-in.made })
	in.compacted = max(in.compacted, index)
	if in.raft.snapshot == nil {
		in.c.end(Unreached, in.raft.cannotCall("Snapshot").Error())
		return
	}
	in.call("Snapshot", func() { in.raft.snapshot(index, newSnapshot(index)) })
}

// SavedSnapshot returns the index of the snapshot in the server's persister, or 0.
func (s *Server) SavedSnapshot() int { return snapshotIndex(s.persister.snapshot()) }

// SnapshotSize is the size in bytes to which this package pads the snapshots that it creates. A
// request with a few small commands is always smaller, so a scenario can tell from a request's size
// whether it carries a snapshot.
const SnapshotSize = 1500

const snapshotMark = "snapshot up to "

// newSnapshot has the format of the harness's snapshots, because some Rafts decode them.
func newSnapshot(index int) []byte {
	var data bytes.Buffer
	encoder := gob.NewEncoder(&data)
	_ = encoder.Encode(index) // gob encodes ints and strings
	_ = encoder.Encode([]any{fmt.Sprintf("%s%-*d", snapshotMark, SnapshotSize, index)})
	return data.Bytes()
}

// snapshotIndex returns the index of the snapshot in data, or 0.
func snapshotIndex(data []byte) (index int) {
	if _, rest, found := bytes.Cut(data, []byte(snapshotMark)); found {
		_, _ = fmt.Fscan(bytes.NewReader(rest), &index) // it stays 0 after an error
	}
	return index
}
