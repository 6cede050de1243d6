package lab

import (
	"testing"

	"pontoon.dev/go-shim/raft"
)

func TestBallastFollowsTheSavedStateWithFewAllocations(t *testing.T) {
	h := &host{save: func([]byte, []byte, bool) {}}
	state, allocations := make([]byte, 4<<20), 0
	save := func(size int) {
		before := len(h.ballast.bytes)
		if err := h.Save(&raft.Change{WholeState: state[:size]}); err != nil {
			t.Fatal(err)
		}
		got := len(h.ballast.bytes)
		if got != before {
			allocations++
		}
		if size < ballastMin && got != 0 || size >= ballastMin && (got < 2*size || got > 8*size) {
			t.Fatalf("a state of %d bytes has a ballast of %d", size, got)
		}
	}
	for size := 0; size <= len(state); size += 1 << 10 {
		save(size)
	}
	if allocations > 12 {
		t.Errorf("%d allocations while the state grew to 4 MiB, want at most 12", allocations)
	}
	save(ballastMin) // after a snapshot
	save(100)
}
