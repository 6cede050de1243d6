package decode

import (
	"slices"

	"pontoon.dev/go-shim/trace"
)

// ClearPlaceholderTerm returns events in which the placeholder entry at index 0 has term 0, as in the paper.
// With another term it would look like the first command of a Raft that counts from 0.
func ClearPlaceholderTerm(events []trace.Event) []trace.Event {
	term := placeholderTerm(events)
	if term == 0 {
		return events
	}
	clean := slices.Clone(events)
	for at := range clean {
		if m := logRequest(&clean[at]); m != nil && m.Index == 0 && m.LogTerm == term {
			changed := *m
			changed.LogTerm = 0
			clean[at].Message = &changed
		}
	}
	return clean
}

// placeholderTerm returns the term that the first candidate gave index 0, when no log could have a command yet.
// It returns 0 if a negative index shows that the Raft counts from 0.
func placeholderTerm(events []trace.Event) uint64 {
	var first *trace.Message
	for at := range events {
		m := logRequest(&events[at])
		switch {
		case m == nil:
		case int64(m.Index) < 0, int64(m.Commit) < 0:
			return 0
		case first == nil:
			first = m
		}
	}
	if first == nil || first.Type == trace.AppendEntries || first.Index != 0 {
		return 0
	}
	return uint64(max(0, int64(first.LogTerm)))
}

// logRequest returns the request that an event sends if it names an entry of the sender's log, and otherwise nil.
func logRequest(e *trace.Event) *trace.Message {
	if e.Kind != trace.Send || e.Message == nil || !e.Message.Known {
		return nil
	}
	switch e.Message.Type {
	case trace.AppendEntries, trace.RequestVote, trace.PreVote:
		return e.Message
	}
	return nil
}
