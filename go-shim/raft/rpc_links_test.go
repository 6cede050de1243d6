package raft

import (
	"testing"
	"time"

	"pontoon.dev/go-shim/internal/core"
)

// Checks are early or late with the node's timer, so one long interval is no evidence.
func TestServerIsUnreachableAfterTwoChecksWithoutAReply(t *testing.T) {
	for _, interval := range []time.Duration{1500 * time.Millisecond, 2 * time.Second, 5 * time.Second} {
		r := newReplica(&Config{}, nil, nil)
		r.spawn = func(func()) {}
		r.state = core.State{Role: core.Follower, HasLeader: true, Leader: 2}
		r.links = links{{id: 2, hasReplied: true}}
		for misses := range 3 {
			r.timer.elapsed += interval
			if r.checkLinks(); r.links[0].isSilent != (misses == 2) {
				t.Errorf("after %d intervals of %v without a reply: %+v", misses, interval, r.links[0])
			}
		}
	}
}
