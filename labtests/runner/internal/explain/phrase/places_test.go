package phrase

import (
	"strings"
	"testing"
)

func TestPlaceNamesTheCallers(t *testing.T) {
	for stack, want := range map[string]string{
		"":                "",
		"raft.go:8 Start": "raft.go:8 Start",
		"a.go:1 setTerm < a.go:2 stepDown < b.go:3 Vote": "a.go:1 setTerm < a.go:2 < b.go:3",
		"a.go:1 send < go at b.go:2 campaign":            "a.go:1 send < go at b.go:2",
	} {
		if got := Place(stack); got != want {
			t.Errorf("%q: got %q, want %q", stack, got, want)
		}
	}
}

func TestStackOfADumpReachesPastHelpers(t *testing.T) {
	for dump, want := range map[string]string{
		"raft/a.go:1 at,raft/a.go:2 last,raft/b.go:3 send,raft/b.go:4 tick":               "a.go:1 < a.go:2 < b.go:3",
		"raft/a.go:1 at,raft/a.go:2 last,raft/u.go:3 debugState,raft/b.go:4 tick":         "a.go:1 < a.go:2 < u.go:3 < b.go:4",
		"raft/u.go:1 (*Logger).Panicf,raft/a.go:2 at,raft/a.go:3 term,raft/b.go:4 tick":   "u.go:1 < a.go:2 < a.go:3 < b.go:4",
		"raft/e.go:1 check,raft/e.go:2 at,raft/e.go:3 term,raft/b.go:4 (*Raft).Vote":      "e.go:1 < e.go:2 < e.go:3 < b.go:4",
		"raft/a.go:1 at,raft/b.go:2 Vote,labrpc/labrpc.go:3 dispatch":                     "a.go:1 < b.go:2",
		"raft/a.go:1 Start,raft/config.go:2 one,raft/test_test.go:3 TestBasic":            "a.go:1",
		"raft1/a.go:1 Snapshot,raft1/server.go:2 applierSnap":                             "a.go:1",
		"labrpc/labrpc.go:1 Call,labrpc/labrpc.go:2 Call,kvraft/client.go:3 (*Clerk).Get": "labrpc.go:1 < client.go:3",
	} {
		var frames []struct{ Function, Place string }
		for frame := range strings.SplitSeq(dump, ",") {
			place, function, _ := strings.Cut(frame, " ")
			frames = append(frames, struct{ Function, Place string }{function, place})
		}
		if got := Lines(Stack(frames)); got != want {
			t.Errorf("%s: got %q, want %q", dump, got, want)
		}
	}
}
