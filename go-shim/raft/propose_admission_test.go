package raft

import (
	"testing"

	"pontoon.dev/go-shim/internal/core"
	"pontoon.dev/go-shim/internal/gate"
)

func TestGateLimits(t *testing.T) {
	const mib = 1 << 20
	for maxAppendBytes, want := range map[int]gate.Limits{
		0:        {Unsent: mib, Unsaved: 16 * mib},
		1:        {Unsent: spanBytes, Unsaved: 16 * mib},
		32 * mib: {Unsent: 32 * mib, Unsaved: 32 * mib},
	} {
		if got := gateLimits(maxAppendBytes); got != want {
			t.Errorf("MaxAppendBytes %d: got %+v, want %+v", maxAppendBytes, got, want)
		}
	}
}

func TestGateFollowsAMajorityOfTheVoters(t *testing.T) {
	members := []Member{{ID: 1, Learner: true}}
	for _, test := range []struct {
		next        []uint64 // of the learner, and then of the other voters
		want        uint64
		isSoleVoter bool
	}{
		{[]uint64{99}, 0, true},
		{[]uint64{99, 11}, 10, false},
		{[]uint64{99, 11, 21}, 20, false},
		{[]uint64{99, 31, 11, 21}, 20, false},
		{[]uint64{1, 31, 11, 41, 21}, 30, false},
	} {
		var peers []core.Peer
		for i, next := range test.next {
			peers = append(peers, core.Peer{ID: uint64(i + 1), Next: next})
		}
		if got, isSoleVoter := sentToMajority(peers, members); got != test.want || isSoleVoter != test.isSoleVoter {
			t.Errorf("%+v: got %d and %v", test, got, isSoleVoter)
		}
	}
}

func TestBacklogKnowsTheBytesAfterAnIndex(t *testing.T) {
	var b backlog
	for index := range uint64(4) {
		b.add(2*index+2, 2, 100-2*entryOverhead)
	}
	b.release(2)
	b.truncate(6)
	b.add(7, 1, 50-entryOverhead)
	for index, want := range []uint64{250, 250, 250, 250, 150, 150, 50, 0, 0} {
		if got := b.bytesAfter(uint64(index)); got != want {
			t.Errorf("%d bytes after index %d, want %d", got, index, want)
		}
	}
}
