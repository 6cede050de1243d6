package decode

import (
	"slices"

	"pontoon.dev/go-shim/trace"
)

// TermsFromZero reports whether a server was elected in term 0. Figure 2's first election is
// in term 1, and the rules read term 0 as "none".
func TermsFromZero(events []trace.Event) bool {
	sentInTermZero := func(kind trace.Type) bool {
		return slices.ContainsFunc(events, func(e trace.Event) bool {
			return e.Kind == trace.Send && e.Message != nil && e.Message.Type == kind && hasField(e.Message, trace.FieldTerm) && e.Message.Term == 0
		})
	}
	return sentInTermZero(trace.RequestVote) && sentInTermZero(trace.AppendEntries)
}

// hasField reports whether the recorder read a field of a request.
func hasField(m *trace.Message, field trace.Field) bool {
	missing, _ := m.Missing()
	return m.Known || len(missing) > 0 && !slices.Contains(missing, field)
}

// RaiseTerms returns a copy of events whose terms count from 1 instead of 0.
func RaiseTerms(events []trace.Event) []trace.Event {
	// (index 0, term 0) usually means an empty log. It is an entry if empty logs are sent as -1.
	zeroIsEntry := slices.ContainsFunc(events, func(e trace.Event) bool {
		return e.Kind == trace.Send && e.Message != nil && int64(e.Message.Index) < 0
	})
	events = slices.Clone(events)
	requestTerms := map[uint64]uint64{} // by call
	for i := range events {
		e := &events[i]
		switch {
		case e.Kind == trace.State, e.Kind == trace.Propose:
			e.Term++
		case e.Message == nil:
		case e.Kind == trace.Send && IsRaft(e.Message) && hasField(e.Message, trace.FieldTerm):
			requestTerms[e.Message.ID] = e.Message.Term
			e.Message = raisedRequest(*e.Message, zeroIsEntry)
		case e.Kind == trace.Reply:
			// A reply of term 0 to a later term has left its Term unset.
			if term, raised := requestTerms[e.Message.ID]; raised && (term == 0 || e.Message.Term != 0) {
				reply := *e.Message
				reply.Term++
				e.Message = &reply
			}
		}
	}
	return events
}

func raisedRequest(m trace.Message, zeroIsEntry bool) *trace.Message {
	m.Term++
	if int64(m.Index) > 0 || m.Index == 0 && zeroIsEntry {
		m.LogTerm++
	}
	if m.Entries > 0 {
		m.EntriesTerm++
	}
	return &m
}
