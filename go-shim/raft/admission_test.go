package raft

import (
	"testing"
	"time"

	"pontoon.dev/go-shim/internal/core"
	"pontoon.dev/go-shim/internal/gate"
)

func TestGateLimitsFollowTheConfiguration(t *testing.T) {
	for _, test := range []struct {
		maxAppendBytes int
		timeout        time.Duration
		want           gate.Limits
	}{
		{0, 2 * time.Second, gate.Limits{Unsent: 1 << 20, Unsaved: 16 << 20}},
		{0, time.Hour, gate.Limits{Unsent: 1 << 20, Unsaved: 16 << 20}},
		{0, time.Second / 2, gate.Limits{Unsent: 1 << 20, Unsaved: 4 << 20}},
		{0, 20 * time.Millisecond, gate.Limits{Unsent: 1 << 20, Unsaved: 1 << 20}},
		{1, 2 * time.Second, gate.Limits{Unsent: 64 << 10, Unsaved: 16 << 20}},
		{32 << 20, 2 * time.Second, gate.Limits{Unsent: 32 << 20, Unsaved: 32 << 20}},
	} {
		if got := gateLimits(test.maxAppendBytes, test.timeout); got != test.want {
			t.Errorf("%+v: got %+v", test, got)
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
