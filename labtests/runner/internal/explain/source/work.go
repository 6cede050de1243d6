package source

import (
	"pontoon.dev/go-shim/trace"
	"pontoon.dev/labrun/internal/explain/decode"
	"pontoon.dev/labrun/internal/explain/model"
)

// work is what a server did for one event.
type work struct {
	*trace.Trace
	at         int
	call       uint64 // the event's RPC, or 0
	server     int
	begin, end int // the server works on it between these events; end is -1 if it never replied
}

func workOn(t *trace.Trace, at int) work {
	e := &t.Events[at]
	w := work{Trace: t, at: at, server: decode.Owner(e), begin: at, end: at}
	if e.Message != nil {
		w.call, w.server, w.end = e.Message.ID, e.Peer, -1
	}
	for i := range t.Events {
		other := &t.Events[i]
		switch ofCall := other.Message != nil && w.isCall(other.Message.ID); {
		case ofCall && other.Kind == trace.Handle, i < at && returnsFrom(e, other):
			w.begin = i
		case ofCall && other.Kind == trace.Reply:
			w.end = i
		}
	}
	return w
}

func (w work) isCall(id uint64) bool { return id != 0 && id == w.call }

// returnsFrom reports whether e ends the call of a method that enter begins.
func returnsFrom(e, enter *trace.Event) bool {
	if enter.Kind != trace.Enter || (e.Kind != trace.Propose && e.Kind != trace.Leave) {
		return false
	}
	return e.Last != 0 && enter.Last == e.Last && enter.Server == e.Server && enter.Group == e.Group
}

// includes reports whether a line is a part of the work.
func (w work) includes(l *trace.Line) bool {
	e := &w.Events[w.at]
	onServer := l.Server == w.server && l.Group == e.Group
	soon := l.At-w.Events[max(w.at, w.end)].At <= model.MaxStall
	switch {
	case ofEvent(w.Trace, l):
		return w.includesEvent(l)
	case l.Kind == trace.LineGuard:
		return w.isCall(l.Call)
	case l.Kind != trace.LineWrite && l.Kind != trace.LineAssign:
		return false
	case w.isCall(l.Call):
		return soon
	case l.Kind == trace.LineWrite: // an event loop may do a handler's work
		return onServer && l.Call == 0 && w.brieflySpans(l)
	}
	appliesEntry := e.Kind == trace.Receive && l.Before > w.at && l.Value == int64(e.Index)
	return appliesEntry && onServer && soon
}

// includesEvent is includes for a line that produced an event.
func (w work) includesEvent(l *trace.Line) bool {
	kind := w.Events[l.Before].Kind
	switch {
	case l.Before == w.begin, l.Before == w.at && kind != trace.State:
		return true
	}
	return w.isCall(l.Call) && (kind == trace.Send || kind == trace.Reply)
}

// brieflySpans reports whether a line ran during the work, and the work was too short to overlap with much else.
func (w work) brieflySpans(l *trace.Line) bool {
	return w.begin < l.Before && l.Before <= w.end && w.Events[w.end].At-w.Events[w.begin].At <= model.Instant
}
