package hook

import (
	"slices"
	"time"

	"pontoon.dev/go-shim/trace"
	"pontoon.dev/inject/lines"
)

// A clerk that retries without a pause sends thousands of requests before the first election.
// Once a request has had the same reply minRepeats times, it is recorded once in each
// repeatInterval, and otherwise only counted.
const (
	minRepeats     = 3
	repeatInterval = 100 * time.Millisecond
	maxRequests    = 256 // bounds the memory of a retryFilter
)

// retryFilter leaves a clerk's identical retries out of the trace. It holds back the events of a
// possible retry until the reply is known. Any other event releases them first, so the order is kept.
type retryFilter struct {
	requests map[request]*repeats
	calls    map[uint64]*repeats // the clerks' calls in flight, by ID
	held     []heldEvent
	invokes  int // operations that clerks have begun
}

// request is what makes two requests identical.
type request struct {
	to           member
	method, text string
}

// repeats is the recent history of one request.
type repeats struct {
	reply    string
	streak   int       // how often in a row that was the reply, since a clerk last began an operation
	invokes  int       // the filter's count when the streak began
	skipped  uint64    // calls that were left out since the last recorded one
	recorded time.Time // when the last recorded one was sent
}

type heldEvent struct {
	trace.Event
	at    time.Time
	lines []trace.Line // that caused it
}

// record writes e, holds it back, or drops it together with the held events of its call.
func (f *retryFilter) record(rec *trace.Recorder, e trace.Event, causes ...trace.Line) {
	f.recordAt(rec, heldEvent{e, time.Now(), append(causes, lines.Event(&e)...)})
}

func (f *retryFilter) recordAt(rec *trace.Recorder, e heldEvent) {
	if f.absorb(e) {
		return
	}
	for _, held := range f.held {
		f.write(rec, held)
	}
	f.held = f.held[:0]
	f.write(rec, e)
}

func (f *retryFilter) write(rec *trace.Recorder, e heldEvent) {
	if e.Message != nil && f.calls[e.Message.ID] != nil {
		switch r := f.calls[e.Message.ID]; e.Kind {
		case trace.Send:
			e.Index, r.skipped, r.recorded = r.skipped, 0, e.at
		case trace.Return:
			delete(f.calls, e.Message.ID)
		}
	}
	for _, line := range e.lines {
		rec.Line(e.at, &line)
	}
	rec.RecordAt(e.at, []trace.Event{e.Event})
}

// absorb reports whether e was held back or dropped.
func (f *retryFilter) absorb(e heldEvent) bool {
	ofCall := func(h heldEvent) bool { return h.Message != nil && h.Message.ID == e.Message.ID }
	hold := false
	switch {
	case e.Kind == trace.Invoke:
		f.invokes++
	case e.Kind == trace.Enter && (e.Text == "Start" || e.Text == "GetState"): // probably called by a held handler
		hold = slices.ContainsFunc(f.held, func(h heldEvent) bool { return h.Kind == trace.Handle && h.Peer == e.Server && h.Group == e.Group })
	case (e.Kind == trace.Propose || e.Kind == trace.State) && !e.Flag:
		return f.drop(func(h heldEvent) bool {
			return h.Kind == trace.Enter && h.Server == e.Server && h.Group == e.Group && h.Last == e.Last
		})
	case e.Message == nil || e.Server != trace.None:
	case e.Kind == trace.Send:
		r := f.track(&e.Event)
		hold = r.streak >= minRepeats && e.at.Sub(r.recorded) < repeatInterval
	case f.calls[e.Message.ID] == nil:
	case e.Kind == trace.Handle:
		hold = slices.ContainsFunc(f.held, ofCall)
	case e.Kind == trace.Reply:
		r := f.calls[e.Message.ID]
		if r.reply != e.Message.Text {
			r.reply, r.streak = e.Message.Text, 0
		}
		r.streak++
		hold = r.streak > minRepeats && slices.ContainsFunc(f.held, ofCall)
	case e.Kind == trace.Return && e.Flag && f.drop(ofCall):
		f.calls[e.Message.ID].skipped++
		delete(f.calls, e.Message.ID)
		return true
	}
	if hold {
		f.held = append(f.held, e)
	}
	return hold
}

// track returns the history of the request that a Send carries.
func (f *retryFilter) track(e *trace.Event) *repeats {
	if f.requests == nil {
		f.requests, f.calls = map[request]*repeats{}, map[uint64]*repeats{}
	}
	key := request{member{e.Group, e.Peer}, e.Message.Method, e.Message.Text}
	if f.requests[key] == nil {
		if len(f.requests) >= maxRequests {
			clear(f.requests)
		}
		f.requests[key] = &repeats{}
	}
	r := f.requests[key]
	if r.invokes != f.invokes {
		r.invokes, r.streak = f.invokes, 0
	}
	f.calls[e.Message.ID] = r
	return r
}

// drop removes held events, and reports whether there were any.
func (f *retryFilter) drop(match func(heldEvent) bool) bool {
	before := len(f.held)
	f.held = slices.DeleteFunc(f.held, match)
	return len(f.held) < before
}
