package explain

import (
	"iter"
	"regexp"

	"pontoon.dev/go-shim/trace"
)

// step is an event that counts, and its place in the trace.
type step struct {
	at int
	*trace.Event
}

// run is one test's part of a trace.
type run struct {
	t          *trace.Trace
	begin, end int           // places in it
	drop       map[int]bool  // and those that do not count
	events     []trace.Event // those from begin to end, with indexes that count from 1
	indexes    indexes
	output     output
	decoded    *decoded // the same events with their messages completed, and indexes as they were sent

	// termsRaised is true if the Raft counts terms from 0, and events count them from 1.
	termsRaised bool

	n int // servers; 0 if not known
	// changes tells that these are servers of a service, whose members can change.
	changes bool
	// older tells that a server of a service did something before its recording began.
	older bool
	tells map[int]bool // the servers that record what goes on inside
	bad   int          // index of the Failure or of a TestEnd without Flag, or -1
	whole bool         // the recording goes on to the test's end
	// clients is true if the test runs a service above Raft.
	clients bool
	// noSnapshots is true if no server takes a snapshot in this test.
	noSnapshots bool
	// hiddenSnapshots is true if a service may get snapshots that the trace does not show.
	hiddenSnapshots bool
	// looks tells that a follower has refused a heartbeat of its own term. Some Rafts
	// say yes to every heartbeat and pay no heed to that answer: then it tells nothing.
	looks bool
	// acceptsHeartbeats is true if a follower has accepted a heartbeat. Some Rafts set
	// Success only when they append entries, and their rejection of a heartbeat means nothing.
	acceptsHeartbeats bool
}

// rafts matches the tests of parts A to C of Raft, which take no snapshots. Until 2023
// it also matches the key/value lab, which does; only that lab has clients.
var rafts = regexp.MustCompile(`(2[ABC]|3[ABC])$`)

func (r run) failed() bool { return r.bad >= 0 }

// told reports whether every server tells, all the time.
func (r run) told() bool {
	if r.changes {
		return !r.older
	}
	for id := range r.n {
		if !r.tells[id] {
			return false
		}
	}
	return r.n > 0
}

func inside(k trace.Kind) bool { return k >= trace.Timeout }

// runs splits a trace into its tests. Without a TestStart all is one.
func runs(t *trace.Trace) []run {
	var all []run
	begin, started := 0, false
	cut := func(end int) {
		if begin < end {
			all = append(all, newRun(t, begin, end))
		}
		begin, started = end, false
	}
	for at := range t.Events {
		switch t.Events[at].Kind {
		case trace.TestStart:
			if started && t.Events[at-1].Kind == trace.Run {
				cut(at - 1)
			} else if started {
				cut(at)
			}
			started = true
		case trace.TestEnd:
			// A failure may be said after the end of the test.
			end := at + 1
			for end < len(t.Events) && t.Events[end].Kind == trace.Failure {
				end++
			}
			cut(end)
		}
	}
	cut(len(t.Events))
	if len(all) > 0 && t.Full {
		all[len(all)-1].whole = false
	}
	return all
}

func newRun(t *trace.Trace, begin, end int) run {
	r := run{t: t, begin: begin, end: end, drop: repeatedMakes(t, begin, end), tells: map[int]bool{}, bad: -1, whole: true}
	events := t.Events[begin:end]
	if r.termsRaised = termsFromZero(events); r.termsRaised {
		events = raiseTerms(events)
	}
	r.decoded = decode(events)
	r.indexes = indexesOf(r.decoded.events)
	r.events = r.indexes.read(r.decoded.events)
	made := map[int]bool{}
	var named, received, delivered, snapshots bool
	heartbeats := map[uint64]uint64{} // their terms, by the call's number
	for at := begin; at < end; at++ {
		e := &r.events[at-begin]
		switch e.Kind {
		case trace.Run:
			r.n = max(r.n, small(e.Index))
		case trace.Make:
			made[e.Server] = true
		case trace.TestStart:
			named = rafts.MatchString(e.Text)
		case trace.Receive:
			received = true
			delivered = delivered || e.Flag
		case trace.Enter:
			snapshots = snapshots || e.Text == "Snapshot"
		case trace.Snapshot, trace.Install:
			snapshots = true
		case trace.Member:
			r.changes = true
		}
		if e.Server == trace.None && r.bad < 0 && (e.Kind == trace.Failure || e.Kind == trace.TestEnd && !e.Flag) {
			r.bad = at
		}
		if inside(e.Kind) {
			r.tells[e.Server] = true
		}
		if m := e.Message; m != nil && e.Kind == trace.Send {
			snapshots = snapshots || m.Type == trace.InstallSnapshot
			r.clients = r.clients || !isRaft(m) && e.Server == trace.None
			if m.Known && m.Type == trace.AppendEntries && m.Entries == 0 && m.Term > 0 {
				heartbeats[m.ID] = m.Term
			}
		} else if m != nil && e.Kind == trace.Reply && m.Known && m.Term == heartbeats[m.ID] && m.Term > 0 {
			r.looks, r.acceptsHeartbeats = r.looks || !m.OK, r.acceptsHeartbeats || m.OK
		}
	}
	r.noSnapshots = named && received && !r.clients && !delivered && !snapshots
	if r.hiddenSnapshots = r.clients && !delivered && len(r.tells) == 0; r.hiddenSnapshots {
		r.events = unmaskSnapshots(r.events)
	}
	if r.changes {
		r.service()
		return r
	}
	if r.n == 0 {
		r.n = len(made)
	}
	for id := range made {
		if id >= r.n || id < 0 { // numbered otherwise than expected: no majority is known
			r.n = 0
			break
		}
	}
	return r
}

// service finds out how much is recorded of a service: maybe not of all servers, and of
// some only from a restart on.
func (r *run) service() {
	made := map[int]bool{}
	for i := range r.events {
		e := &r.events[i]
		if begins(e.Kind) {
			made[e.Server] = true
		}
		if !inside(e.Kind) || e.Server >= maxServers || e.Peer >= maxServers {
			continue
		}
		r.n = max(r.n, e.Server+1, e.Peer+1)
		r.older = r.older || e.Peer >= 0 && !made[e.Peer] && e.Kind != trace.Member
	}
}

// maxServers is beyond every number of a server: the trace is damaged there.
const maxServers = 1000

// step returns the event at a place, and whether it counts.
func (r *run) step(at int) (step, bool) {
	e := &r.events[at-r.begin]
	return step{at, e}, !r.drop[at] && believable(e)
}

// steps are all that count, in order.
func (r *run) steps(yield func(step) bool) { r.after(r.begin - 1)(yield) }

// after are those behind a place.
func (r *run) after(at int) iter.Seq[step] {
	return func(yield func(step) bool) {
		for at := at + 1; at < r.end; at++ {
			if e, counts := r.step(at); counts && !yield(e) {
				return
			}
		}
	}
}

// believable leaves out what no test comes to: the trace is damaged there.
func believable(e *trace.Event) bool {
	return e.Term < absurd && e.Index < absurd && e.LogTerm < absurd && e.Last < absurd
}

func small(n uint64) int {
	if n > 1000 {
		return 0
	}
	return int(n)
}

// repeatedMakes finds the Makes that say no more than another one of the same
// life: the node's own, with Flag, tells what was restored.
func repeatedMakes(t *trace.Trace, begin, end int) map[int]bool {
	drop := map[int]bool{}
	bare, told := map[int]int{}, map[int]bool{} // by server, in its present life
	for at := begin; at < end; at++ {
		e := &t.Events[at]
		switch {
		case e.Kind == trace.Kill:
			delete(bare, e.Server)
			delete(told, e.Server)
		case e.Kind == trace.Make && e.Flag:
			if before, also := bare[e.Server]; also && !told[e.Server] {
				drop[before] = true
			}
			told[e.Server] = true
		case e.Kind == trace.Make:
			if told[e.Server] {
				drop[at] = true
			}
			bare[e.Server] = at
		}
	}
	return drop
}

func restoredNothing(e *trace.Event) bool {
	return e.Term == 0 && e.Index == 0 && e.LogTerm == 0 && e.Last == 0
}
