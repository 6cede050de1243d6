package model

import (
	"testing"

	"pontoon.dev/go-shim/trace"
)

func TestRewindIgnoresAnIncrementThatIsUndone(t *testing.T) {
	for name, c := range map[string]struct {
		sections [][]int64 // the values of lastApplied that each critical section writes
		isRewind bool
	}{
		"looks ahead":          {[][]int64{{0}, {1, 2, 3, 2}, {3}}, false},
		"is lowered":           {[][]int64{{0}, {1, 2, 3}, {2}, {3}}, true},
		"is lowered and rises": {[][]int64{{0}, {1, 2, 3}, {1, 2, 3}}, true},
	} {
		recorded := &trace.Trace{Events: []trace.Event{{Kind: trace.Make}, {Kind: trace.Receive, Index: 3}}}
		for call, values := range c.sections {
			for _, value := range values {
				line := trace.Line{Before: 1, Kind: trace.LineWrite, Field: trace.StateApplied, Peer: trace.None, Call: uint64(call), Value: value}
				recorded.Lines = append(recorded.Lines, line)
			}
		}
		run := &Run{Recorded: Record(recorded)}
		if fall := run.Rewind(Step{1, &recorded.Events[1]}); (fall != nil) != c.isRewind {
			t.Errorf("lastApplied %s: got %+v", name, fall)
		}
	}
}
