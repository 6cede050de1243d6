package model

import (
	"cmp"
	"iter"
	"regexp"
	"slices"
	"time"

	"pontoon.dev/go-shim/trace"
	"pontoon.dev/labrun/internal/explain/decode"
	"pontoon.dev/labrun/internal/explain/phrase"
)

// Step is an event and its position in the trace.
type Step struct {
	Pos int
	*trace.Event
}

// Run is one test's part of a trace.
type Run struct {
	Trace      *trace.Trace
	Begin, End int           // positions in it
	skipped    map[int]bool  // positions of redundant events
	Events     []trace.Event // from Begin to End, with indexes that count from 1
	Indexes    decode.Indexes
	Output     decode.Output
	Decoded    *decode.Decoded // the same events with their messages completed, and indexes as they were sent
	Recorded   *Recorded
	Group      uint16 // whose recorded state Value returns

	// termsRaised is true if the Raft counts terms from 0, and events count them from 1.
	termsRaised bool

	hasTestEnd bool

	Size int // servers; 0 if not known
	// Dynamic is true for a service whose membership can change.
	Dynamic bool
	// startedLate is true if a server was active before its recording began.
	startedLate bool
	SelfReports map[int]bool // the servers that record their internal events, as Pontoon does
	FailedAt    int          // index of the Failure or of a TestEnd without Flag, or -1
	// EndedElsewhere is true if the process ended while another group was active.
	EndedElsewhere bool
	// Campaigns has the terms in which each server asked for votes, and PreVotes is true if any asked for pre-votes.
	Campaigns map[decode.ServerTerm]bool
	PreVotes  bool
	// Clients is true if the test runs a service above Raft.
	Clients bool
	// Service is also true if the test calls the service directly, as those of rsm do.
	Service bool
	// Outlined is true if only the end of the trace has messages, so that no rule can be checked.
	Outlined bool
	// NoSnapshots is true if no server takes a snapshot in this test.
	NoSnapshots bool
	// HiddenSnapshots is true if a service may get snapshots that the trace does not show.
	HiddenSnapshots bool
	// ChecksHeartbeats is true if a follower has rejected a heartbeat of its own term. Some Rafts accept every
	// heartbeat, and their reply to it means nothing.
	ChecksHeartbeats bool
	// AcceptsHeartbeats is true if a follower has accepted a heartbeat. Some Rafts set
	// Success only when they append entries, and their rejection of a heartbeat means nothing.
	AcceptsHeartbeats bool
}

// raftTests matches the tests of parts A to C of Raft, which take no snapshots. Until 2023
// it also matches the key/value lab, which does; only that lab has clients.
var raftTests = regexp.MustCompile(`(2[ABC]|3[ABC])$`)

func (r Run) Failed() bool { return r.FailedAt >= 0 }

// AllSelfReport reports whether every server records its internal events throughout.
func (r Run) AllSelfReport() bool {
	if r.Dynamic {
		return !r.startedLate
	}
	for id := range r.Size {
		if !r.SelfReports[id] {
			return false
		}
	}
	return r.Size > 0
}

// Runs splits a trace into its tests. A trace without a TestStart is one run.
func Runs(t *trace.Trace) []Run {
	var all []Run
	begin, started, recorded := 0, false, Record(t)
	cut := func(end int) {
		if begin < end {
			all = append(all, newRun(t, recorded, begin, end))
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
			// A failure may be recorded after the end of the test.
			end := at + 1
			for end < len(t.Events) && t.Events[end].Kind == trace.Failure {
				end++
			}
			cut(end)
		}
	}
	cut(len(t.Events))
	return all
}

// WholeRun returns all of a trace as one run.
func WholeRun(t *trace.Trace) Run { return newRun(t, Record(t), 0, len(t.Events)) }

func newRun(t *trace.Trace, recorded *Recorded, begin, end int) Run {
	r := Run{Trace: t, Begin: begin, End: end, skipped: repeatedMakes(t, begin, end), SelfReports: map[int]bool{}, FailedAt: -1, Campaigns: map[decode.ServerTerm]bool{}}
	events := t.Events[begin:end]
	if r.termsRaised = decode.TermsFromZero(events); r.termsRaised {
		events = decode.RaiseTerms(events)
	}
	r.Decoded, r.Recorded = decode.Messages(events), recorded
	r.Events = decode.ClearPlaceholderTerm(r.Decoded.Events)
	r.Indexes = decode.IndexesOf(r.Events)
	r.Events = r.Indexes.Normalize(r.Events)
	r.Service = slices.ContainsFunc(events, showsService)
	r.hasTestEnd = slices.ContainsFunc(events, func(e trace.Event) bool { return e.Kind == trace.TestEnd })
	r.surveyEvents()
	r.surveyHeartbeats()
	r.surveySnapshots()
	if r.HiddenSnapshots {
		r.Events = decode.UnmaskSnapshots(r.Events)
	}
	if r.Dynamic {
		r.measureService()
	} else {
		r.measureLab()
	}
	return r
}

// surveyEvents sets the fields that a single event decides.
func (r *Run) surveyEvents() {
	for at := r.Begin; at < r.End; at++ {
		switch e, _ := r.StepAt(at); {
		case e.Kind == trace.Run:
			r.Size = max(r.Size, SmallInt(e.Index))
		case e.Kind == trace.Make:
			r.Group = e.Group
		case e.FailsTest() && !r.Failed():
			r.FailedAt = at
		case decode.IsInternal(e.Kind):
			r.SelfReports[e.Server] = true
			r.Dynamic = r.Dynamic || e.Kind == trace.Member
		case e.Sends(trace.PreVote):
			r.PreVotes = true
		case e.Sends(trace.RequestVote) && e.Message.Term > 0:
			r.Campaigns[decode.ServerTerm{Server: e.Server, Term: e.Message.Term}] = true
		case sentByClient(e.Event):
			r.Clients = true
		}
	}
}

// surveyHeartbeats learns how followers reply to the heartbeats of their own term.
func (r *Run) surveyHeartbeats() {
	terms := map[uint64]uint64{} // of heartbeats, by call ID
	for e := range r.Steps {
		switch m := e.Message; {
		case m == nil || !m.Known || m.Term == 0:
		case e.Sends(trace.AppendEntries) && m.Entries == 0:
			terms[m.ID] = m.Term
		case e.Kind != trace.Reply || m.Term != terms[m.ID]:
		case m.OK:
			r.AcceptsHeartbeats = true
		default:
			r.ChecksHeartbeats = true
		}
	}
}

// surveySnapshots decides whether the test has snapshots, and whether the trace shows them.
func (r *Run) surveySnapshots() {
	var named, received, delivered, taken bool
	for e := range r.Steps {
		switch {
		case e.Kind == trace.TestStart:
			named = raftTests.MatchString(e.Text)
		case e.DeliversCommand():
			received = true
		case e.DeliversSnapshot():
			delivered = true
		case e.Enters("Snapshot"), e.Kind == trace.Snapshot, e.Kind == trace.Install, e.Sends(trace.InstallSnapshot):
			taken = true
		}
	}
	ofEarlyPart := named && !r.Clients
	r.NoSnapshots = ofEarlyPart && received && !delivered && !taken
	r.HiddenSnapshots = r.Clients && !delivered && len(r.SelfReports) == 0
}

// measureLab finds the size of a lab's cluster, if the trace does not state it.
func (r *Run) measureLab() {
	made := map[int]bool{}
	for i := range r.Events {
		if e := &r.Events[i]; e.Kind == trace.Make {
			made[e.Server] = true
		}
	}
	r.Size = cmp.Or(r.Size, len(made))
	for id := range made {
		if id >= r.Size || id < 0 { // unexpected IDs, so the size is unknown
			r.Size = 0
		}
	}
}

// measureService finds the size of a service, and whether its recordings cover it from the start.
func (r *Run) measureService() {
	made := map[int]bool{}
	for i := range r.Events {
		e := &r.Events[i]
		if decode.IsStart(e.Kind) {
			made[e.Server] = true
		}
		if !decode.IsInternal(e.Kind) || e.Server >= maxServers || e.Peer >= maxServers {
			continue
		}
		r.Size = max(r.Size, e.Server+1, e.Peer+1)
		r.startedLate = r.startedLate || e.Peer >= 0 && !made[e.Peer] && e.Kind != trace.Member
	}
}

// maxServers is above every server ID of a trace that is not corrupt.
const maxServers = 1000

// StepAt returns the normalized event at a position, and false if it is redundant or corrupt.
func (r *Run) StepAt(at int) (Step, bool) {
	e := &r.Events[at-r.Begin]
	return Step{at, e}, !r.skipped[at] && plausible(e)
}

// Steps yields the valid events in order.
func (r *Run) Steps(yield func(Step) bool) { r.After(r.Begin - 1)(yield) }

// After yields the valid events after a position.
func (r *Run) After(at int) iter.Seq[Step] { return r.Between(at+1, r.End) }

// Between yields the valid events from one position up to, but not including, another.
func (r *Run) Between(from, to int) iter.Seq[Step] {
	return func(yield func(Step) bool) {
		for at := from; at < min(to, r.End); at++ {
			if e, counts := r.StepAt(at); counts && !yield(e) {
				return
			}
		}
	}
}

// plausible excludes corrupt events.
func plausible(e *trace.Event) bool {
	return e.Term < decode.Implausible && e.Index < decode.Implausible && e.LogTerm < decode.Implausible && e.Last < decode.Implausible
}

func SmallInt(n uint64) int {
	if n > 1000 {
		return 0
	}
	return int(n)
}

// repeatedMakes finds the harness's Makes that duplicate a node's own, which has Flag and the restored state.
func repeatedMakes(t *trace.Trace, begin, end int) map[int]bool {
	drop := map[int]bool{}
	bare, reported := map[int]int{}, map[int]bool{} // by server, in its current incarnation
	for at := begin; at < end; at++ {
		e := &t.Events[at]
		switch {
		case e.Kind == trace.Kill:
			delete(bare, e.Server)
			delete(reported, e.Server)
		case e.Kind == trace.Make && e.Flag:
			if before, also := bare[e.Server]; also && !reported[e.Server] {
				drop[before] = true
			}
			reported[e.Server] = true
		case e.Kind == trace.Make:
			if reported[e.Server] {
				drop[at] = true
			}
			bare[e.Server] = at
		}
	}
	return drop
}

func MessageID(e Step) uint64 {
	if e.Message == nil {
		return 0
	}
	return e.Message.ID
}

// When formats the time of the event at a position.
func (r *Run) When(at int) string {
	if at < 0 {
		return "before"
	}
	return phrase.Clock(r.Trace.Events[at].At)
}

// EventAt returns the event at a position as it was recorded.
func (r *Run) EventAt(at int) Step { return Step{at, &r.Trace.Events[at]} }

// BeforeFailure returns how long before the failure an event happened.
func (r *Run) BeforeFailure(at int) time.Duration {
	return r.Trace.Events[r.FailedAt].At - r.Trace.Events[at].At
}

// NeverCampaigned reports whether the trace shows that a server did not ask for votes in a term.
func (r *Run) NeverCampaigned(server int, term uint64) bool {
	return len(r.Campaigns) > 0 && !r.Campaigns[decode.ServerTerm{Server: server, Term: term}]
}
