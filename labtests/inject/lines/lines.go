// Package lines records the source lines at which a student's Raft changes its state, sends an RPC,
// delivers on applyCh, or holds a lock for which others wait. For the service on top of Raft, it records
// the calls that have not returned, and compares the state of the replicas. labrun, Pontoon's test runner,
// inserts calls of this package into copies of the student's files. It also builds the test with a
// patched Go standard library, which notifies this package of lock operations, gob errors and the
// exit of the process.
//
// Lines are recorded only if [trace.LinesEnv] is set and labrun runs the test deterministically,
// from a random seed. Recording never blocks, yields or draws a random number, so it does not
// change the test's behavior.
//
// # Limits
//
// An assignment in the header of a for, switch or else if statement is recorded without its line. Only the
// conditions of if statements are recorded, and for a rejection only those in the handler itself. The holder of
// a mutex is unknown if it used a try-lock. A service's state is the struct whose method receives from applyCh,
// and the service's structs that it contains.
//
// # Goroutines
//
// The package starts no goroutines. A deterministic test runs one goroutine at a time, so the
// recording uses no lock. It must therefore not be turned on together with the race detector.
//
// The API is for labrun and the labs, and can change in any release.
package lines

import (
	"bytes"
	"io"
	"os"
	"slices"
	"strconv"
	"time"
	_ "unsafe" // for go:linkname

	"pontoon.dev/go-shim/trace"
)

// patch is the interface of labrun's runtime patch, which declares the same struct. In an
// unpatched runtime the linker leaves it zero.
//
//go:linkname patch runtime.replayWatch
var patch struct {
	self   func() (id uint64, creator uintptr) // zeros outside a seeded bubble
	lock   func(lock any, step int)
	output func([]byte)
	gob    func(error)
	end    func()
}

var (
	on bool
	// goroutines has the recent goroutines, at their IDs modulo its length. An evicted one loses
	// only what is known about it.
	goroutines []goroutine
)

func init() {
	if on = patch.self != nil && os.Getenv(trace.LinesEnv) != "" && trace.Default() != nil; on {
		goroutines = make([]goroutine, 1<<13)
		patch.lock, patch.output, patch.gob, patch.end = watchLock, watchOutput, watchGob, watchEnd
	}
}

// goroutine is what is known about one.
type goroutine struct {
	id       uint64
	server   *Server  // the one whose code it runs, or nil
	call     uint64   // see trace.Line.Call
	applied  int64    // the index that it last received from applyCh
	assigned []string // the expressions that it has assigned to since either changed
	returned string   // the stack of its latest return statement
	guards   []trace.Line

	since     time.Time    // when its request, operation, entry or command began
	handling  bool         // it is in the handler of an RPC to a service
	replying  bool         // it is in the handler of an RPC to Raft
	operation uint64       // the clerk's operation that it is in, or 0
	receivers []frame      // where it has received from applyCh in a service
	received  *trace.Event // from there, until Applier has seen it
	proposer  *Server      // whose Start last accepted its command
	proposed  int64        // the index of that command
}

// busy keeps the evicted goroutines that may still be in a call when the test fails.
var busy = map[uint64]goroutine{}

const maxBusy = 1 << 16

// current returns the calling goroutine, or nil if its lines are not recorded.
func current() *goroutine {
	if !on {
		return nil
	}
	id, _ := patch.self()
	if id == 0 {
		return nil
	}
	return lookUp(id)
}

func lookUp(id uint64) *goroutine {
	g := &goroutines[id%uint64(len(goroutines))]
	if g.id != id {
		if !g.since.IsZero() && len(busy) < maxBusy {
			busy[g.id] = *g
		}
		*g = busy[id]
		g.id = id
		delete(busy, id)
	}
	return g
}

// line returns a line of g's server.
func (g *goroutine) line(kind trace.LineKind, stack string) trace.Line {
	l := g.server.line(kind, stack)
	l.Call = g.call
	return l
}

func record(l trace.Line) { trace.Default().Line(time.Now(), &l) }

// Event returns the source line in the student's code at which the calling goroutine causes the
// event e. The result is nil if the line is unknown. For a service's reply or a rejection by Raft,
// the conditions that the handler evaluated last come first.
func Event(e *trace.Event) []trace.Line {
	g := current()
	if g == nil {
		return nil
	}
	if e.Kind == trace.Failure || e.Kind == trace.TestEnd {
		compareAll(g, false)
	}
	failed := e.Kind == trace.Failure && e.Server == trace.None
	if reportLocks(failed); failed || e.Kind == trace.TestEnd && !e.Flag { // a helper package may have reported the failure
		finish()
	}
	var guards []trace.Line
	l := trace.Line{}
	switch g.follow(e); e.Kind {
	case trace.Handle, trace.Return:
		g.call, g.applied, g.assigned, g.returned = e.Message.ID, 0, nil, ""
	case trace.Receive:
		g.call, g.applied, g.assigned, g.guards = 0, int64(e.Index), nil, nil
		l = g.line(trace.LineCall, callers().text)
	case trace.Send:
		g.call = e.Message.ID
		l = g.line(trace.LineCall, callers().text)
		l.Value = int64(g.operation)
	case trace.Enter:
		g.returned = ""
		frames := callers().frames
		if len(frames) > 0 && !frames[0].ofService() { // the method itself
			frames = frames[1:]
		}
		l = g.line(trace.LineCall, (&stack{frames: frames}).join())
	case trace.Save:
		l = g.line(trace.LineCall, callers().text)
	case trace.Reply, trace.Propose, trace.State, trace.Leave:
		l, g.returned = g.line(trace.LineReturn, g.returned), ""
		if e.Kind == trace.Reply {
			if !g.replying || !e.Message.OK {
				guards = g.guards
				setAges(guards)
			}
			g.guards, g.replying = nil, false
		}
		frames := callers().frames
		if len(frames) == 0 || len(frames) == 1 && !frames[0].ofService() || e.Kind == trace.Leave && e.Text == "Kill" { // the goroutine is the harness's, and may call any server next
			g.server = nil
		}
	}
	if l.Stack == "" {
		return guards
	}
	return append(guards, l)
}

// follow notes what an event says about the work that g is doing.
func (g *goroutine) follow(e *trace.Event) {
	switch e.Kind {
	case trace.Handle:
		g.handling, g.replying, g.since = e.Server == trace.None, e.Server != trace.None, time.Now()
	case trace.Reply:
		if g.handling || g.operation == 0 {
			g.handling, g.since = false, time.Time{}
		}
	case trace.Invoke:
		g.operation, g.since = e.Last, time.Now()
		if op, ok := e.Operation(); ok && len(clerkKeys) < maxBusy {
			clerkKeys["["+strconv.Quote(op.Key)+"]"] = true
		}
	case trace.Result:
		g.operation, g.since = 0, time.Time{}
	case trace.Propose:
		if g.proposer = nil; e.Flag && g.receivers == nil {
			g.proposer, g.proposed, g.since = g.server, int64(e.Index), time.Now()
		}
	case trace.Receive:
		if frames := callers().frames; len(frames) > 0 && frames[0].ofService() {
			received := *e
			g.received, g.since = &received, time.Now()
			if !slices.Contains(g.receivers, frames[0]) {
				g.receivers = append(g.receivers, frames[0])
			}
		}
	case trace.Enter:
		if s := g.server; s != nil && e.Text == "Snapshot" {
			if g.receivers != nil && s.applied == int64(e.Index) {
				s.sample(s.applied, true)
			}
			s.noteSnapshot(int64(e.Index))
		}
	}
}

// Return notes the source line of a return statement, so that the trace can show where a function
// returned. The labrun tool inserts a call before each return statement in RPC handlers and in
// functions that take a lock.
func Return() {
	if on {
		returning()
	}
}

func returning() {
	if g := current(); g != nil {
		at := callers()
		g.returned = at.text
		noteReturn(g, at)
	}
}

// maxAssigned limits the assignments that are recorded for one request or entry.
const maxAssigned = 16

// Assign records the source line of an assignment in the service that runs on top of Raft. The
// labrun tool inserts a call before the assignment. expression is the text of its left-hand side.
func Assign(expression string) {
	if on {
		assign(expression)
	}
}

// assign leaves out a clerk, which may retry without a pause.
func assign(expression string) {
	g := current()
	if g == nil || g.server == nil && g.call != 0 || len(g.assigned) == maxAssigned || slices.Contains(g.assigned, expression) {
		return
	}
	g.assigned = append(g.assigned, expression)
	l := g.line(trace.LineAssign, callers().text)
	l.Name, l.Value = expression, g.applied
	record(l)
}

// complaints are the misuses that have been recorded, with their stacks.
var complaints = map[[2]string]bool{}

const maxComplaints = 100

func complain(text string) {
	g, stack := current(), callers().text
	if key := [2]string{text, stack}; !complaints[key] && len(complaints) < maxComplaints {
		complaints[key] = true
		l := g.line(trace.LineMisuse, stack)
		l.Text = text
		record(l)
	}
}

func watchOutput(text []byte) {
	if bytes.HasPrefix(text, []byte("labgob ")) {
		complain(string(bytes.TrimSpace(text)))
	}
}

// watchGob leaves out the end of the input, which is how many Rafts notice an empty persister.
func watchGob(err error) {
	if err != io.EOF {
		complain(err.Error())
	}
}

func watchEnd() {
	compareAll(current(), false)
	record(current().line(trace.LineEnd, callers().text))
	reportLocks(true)
	finish()
}
