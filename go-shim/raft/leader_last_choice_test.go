package raft_test

import (
	"testing"
	"time"

	"pontoon.dev/go-shim/raft/rafttest"
)

func TestShutdownPrefersAnAvoidingVoterToOneThatIsFarBehind(t *testing.T) {
	runAvoiding(t, 3, 3, func(c *bulk) {
		leader := c.Leader().State().ID
		c.Network.SetLink(leader, 3-leader, rafttest.Link{Delay: 10 * time.Millisecond, BytesPerSecond: 100 << 10})
		c.write(leader, 100, 10<<10)
		began := time.Now()
		c.must(c.Nodes[leader].Shutdown(c.Context()))
		c.expectLeaderAmong(3)
		if took := time.Since(began); took > 1500*time.Millisecond {
			c.Errorf("the shutdown took %v, which is more than the search for a successor needs", took)
		}
	})
}

// A voter declines offers for a while after its requests were lost. That must not affect a shutdown.
func TestShutdownWithoutTheOptionChoosesAVoterWhoseLinkHasJustReturned(t *testing.T) {
	runAvoiding(t, 3, 4, func(c *bulk) {
		leader := c.Leader().State().ID
		current, behind := 1+leader%3, 1+(leader+1)%3
		c.Network.Filter(func(from, _ uint64, _ []byte) bool { return from != current })
		time.Sleep(10 * time.Second)
		c.Network.SetLink(leader, behind, rafttest.Link{Delay: 10 * time.Millisecond, BytesPerSecond: 100 << 10})
		c.write(leader, 100, 10<<10)
		time.Sleep(200 * time.Millisecond) // the commit index arrives
		c.Network.Filter(func(uint64, uint64, []byte) bool { return true })
		began := time.Now()
		c.must(c.Nodes[leader].Shutdown(c.Context()))
		if took := time.Since(began); took > 100*time.Millisecond {
			c.Errorf("the shutdown took %v, which is more than five round trips", took)
		}
	})
}
