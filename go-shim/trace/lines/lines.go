// Package lines records the source lines at which a student's Raft changes its state, sends an RPC,
// delivers on applyCh, or holds a lock for which others wait. labrun, Pontoon's test runner,
// inserts calls of this package into copies of the student's files. It also builds the test with a
// patched Go standard library, which notifies this package of lock operations, gob errors and the
// exit of the process.
//
// Lines are recorded only if [trace.LinesEnv] is set and labrun runs the test deterministically,
// from a random seed. Recording never blocks, yields or draws a random number, so it does not
// change the test's behavior.
//
// # Goroutines
//
// The package starts no goroutines. A deterministic test runs one goroutine at a time, so the
// recording uses no lock. It must therefore not be turned on together with the race detector.
package lines

import (
	"bytes"
	"io"
	"os"
	"slices"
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
}

// current returns the calling goroutine, or nil if its lines are not recorded.
func current() *goroutine {
	if !on {
		return nil
	}
	id, _ := patch.self()
	if id == 0 {
		return nil
	}
	g := &goroutines[id%uint64(len(goroutines))]
	if g.id != id {
		*g = goroutine{id: id}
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
// event e. The result has one element, or is nil if the line is unknown.
func Event(e *trace.Event) []trace.Line {
	g := current()
	if g == nil {
		return nil
	}
	if e.Kind == trace.Failure || e.Kind == trace.TestEnd {
		compareAll(g, false)
	}
	reportLocks(e.Kind == trace.Failure && e.Server == trace.None)
	l := trace.Line{}
	switch e.Kind {
	case trace.Handle, trace.Return:
		g.call, g.applied, g.assigned, g.returned = e.Message.ID, 0, nil, ""
	case trace.Receive:
		g.call, g.applied, g.assigned = 0, int64(e.Index), nil
		l = g.line(trace.LineCall, callers().text)
	case trace.Send:
		g.call = e.Message.ID
		l = g.line(trace.LineCall, callers().text)
	case trace.Enter:
		g.returned = ""
		if frames := callers().frames; len(frames) > 1 { // the first is the method itself
			l = g.line(trace.LineCall, (&stack{frames: frames[1:]}).join())
		}
	case trace.Save:
		l = g.line(trace.LineCall, callers().text)
	case trace.Reply, trace.Propose, trace.State, trace.Leave:
		l, g.returned = g.line(trace.LineReturn, g.returned), ""
		if len(callers().frames) <= 1 || e.Kind == trace.Leave && e.Text == "Kill" { // the goroutine is the harness's, and may call any server next
			g.server = nil
		}
	}
	if l.Stack == "" {
		return nil
	}
	return []trace.Line{l}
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
const maxAssigned = 12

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
}
