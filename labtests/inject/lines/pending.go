package lines

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"pontoon.dev/go-shim/trace"
)

// maxPending limits the calls that are recorded.
const maxPending = 500

var (
	finished bool
	lastDump *dump // of the end of the test, if reportLocks has taken one
)

// finish records what is known only when the test fails or its process ends.
func finish() {
	if finished {
		return
	}
	finished = true
	var pending []trace.Line
	if lastDump == nil {
		lastDump = allStacks()
	}
	inRaft := map[trace.Line]bool{} // many handlers may wait at one line of Raft, and would displace the other calls
	lastDump.each(func(id uint64, text string) {
		l, waits := pendingCall(lookUp(id), text)
		if key := (trace.Line{Group: l.Group, Server: l.Server, Stack: l.Stack}); waits && !inRaft[key] {
			pending, inRaft[key] = append(pending, l), !strings.Contains(l.Stack, "/")
		}
	})
	slices.SortStableFunc(pending, func(a, b trace.Line) int { return cmp.Compare(b.Age, a.Age) })
	for _, l := range pending[:min(len(pending), maxPending)] {
		record(l)
	}
	reportGuards()
	reportReplicas()
}

// pendingCall describes a goroutine that the test or labrpc has sent into the student's code, one that is
// blocked while it applies a log entry, or one of Raft's that is blocked in a send or on a nil channel. The text is
// its part of a dump.
func pendingCall(g *goroutine, text string) (l trace.Line, waits bool) {
	state, at := parseGoroutine(text)
	if len(at.frames) == 0 || strings.Contains(text, "process.park(") {
		return l, false
	}
	l = g.line(trace.LinePending, at.text)
	if l.Text = state; !g.since.IsZero() {
		l.Age = time.Since(g.since)
	}
	if g.receivers != nil {
		if g.isIdle(state, at) {
			g.server.sampleIdle()
			return l, false
		}
		l.Value = g.applied
		return l, !g.server.isKilled() && state != "running"
	}
	if !at.called && !at.frames[0].ofService() {
		return l, !g.server.isKilled() && (state == "chan send" || strings.HasSuffix(state, "(nil chan)"))
	}
	if l.Name = at.frames[len(at.frames)-1].function; g.proposer != nil {
		l.Server, l.Group, l.Value = g.proposer.id, g.proposer.group, g.proposed
	}
	return l, at.called
}

// isIdle reports whether a goroutine that receives from applyCh is waiting for the next message.
func (g *goroutine) isIdle(state string, at *stack) bool {
	for _, f := range at.frames {
		if !f.ofService() {
			return false
		}
	}
	here := at.frames[0]
	polls := state == "select" || state == "sleep" || state == trace.HolderSpins
	return slices.ContainsFunc(g.receivers, func(receiver frame) bool {
		return state == "chan receive" && here == receiver || polls && here.function == receiver.function
	})
}
