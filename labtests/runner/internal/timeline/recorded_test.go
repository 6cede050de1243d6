package timeline

import (
	"slices"
	"testing"

	"pontoon.dev/go-shim/trace"
)

func TestRecordedStateReplacesInferredState(t *testing.T) {
	write := func(before int, field trace.StateField, value int64) trace.Line {
		return trace.Line{At: 1, Before: before, Kind: trace.LineWrite, Field: field, Peer: trace.None, Value: value}
	}
	recorded := &trace.Trace{
		Events: []trace.Event{{Kind: trace.Make}, {Kind: trace.Save}, {Kind: trace.Propose, Flag: true, Index: 1, Term: 4}, {Kind: trace.Save}, {Kind: trace.Kill}},
		Lines: []trace.Line{
			write(1, trace.StateRole, int64(trace.Leader)), write(1, trace.StateTerm, 4), write(1, trace.StateLogLength, 2),
			write(3, trace.StateLogLength, 1), write(3, trace.StateCommit, 1),
		},
	}
	d, err := newDocument(recorded, nil, "", maxEvents)
	if err != nil {
		t.Fatal(err)
	}
	l := d.Lanes[0]
	if d.Inferred || !slices.Equal(l.Log.Value, column{1, 0}) || l.Term.now() != 4 || l.Commit.now() != 1 || !slices.Equal(l.Role.Value, column{down, uint64(trace.Leader), down}) {
		t.Errorf("inferred: %v, lane %+v", d.Inferred, *l)
	}
}
