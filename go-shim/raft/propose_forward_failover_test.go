package raft_test

import (
	"context"
	"testing"
	"time"
)

// A call that only polled would lose up to a heartbeat interval.
func TestForwardedProposalContinuesAsSoonAsANewLeaderIsKnown(t *testing.T) {
	runLedgers(t, 3, nil, func(c *ledgers) {
		for round := range 4 {
			leader, follower := c.roles()
			c.write(follower, 1)
			before := c.Nodes[follower].State()
			c.Network.Isolate(leader, true)
			wait := c.start(context.Background(), follower, "x")
			for state := before; state.Term == before.Term || !state.HasLeader; state = c.Nodes[follower].State() {
				time.Sleep(time.Millisecond)
			}
			elected := time.Now()
			_, err := wait()
			if took := time.Since(elected); err != nil || took > 15*time.Millisecond {
				c.Errorf("round %d: %v, %v after the election", round, err, took)
			}
			c.written = append(c.written, "x")
			c.Network.Isolate(leader, false)
			c.agree()
		}
	})
}
