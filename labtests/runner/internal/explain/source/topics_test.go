package source

import (
	"testing"

	"pontoon.dev/go-shim/trace"
)

func TestIntermediateValueIsNoCommit(t *testing.T) {
	commit := func(server int, value int64, stack string) trace.Line {
		return trace.Line{Kind: trace.LineWrite, Field: trace.StateCommit, Server: server, Peer: trace.None, Value: value, Stack: stack}
	}
	recorded := &trace.Trace{Events: make([]trace.Event, 1), Lines: []trace.Line{
		commit(0, 5, "raft.go:10 AppendEntries"), commit(0, 2, "raft.go:12 AppendEntries"), commit(1, 3, "raft.go:40 advance"),
	}}
	for index, want := range map[int]string{2: "raft.go:12", 3: "raft.go:40"} {
		if got := PlaceOf(recorded, 0, Step{Topic: OfCommit, Servers: []int{0}, Index: index}); got.Line() != want {
			t.Errorf("index %d: got %v, want %s", index, got, want)
		}
	}
}
