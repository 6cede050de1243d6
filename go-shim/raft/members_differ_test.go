package raft_test

import (
	"testing"
	"time"

	"pontoon.dev/go-shim/raft"
)

// At its first comparison, server 3 has not applied the change that the others have.
func TestLateServerWarnsOfItsBootstrapListOnceItHasCaughtUp(t *testing.T) {
	founded(t, 3, func(c *cluster) {
		c.Crash(3)
		c.propose("slow")
		c.succeed(c.Leader().SetMemberData(c.Context(), 1, "changed"))
		c.after = func(*raft.Node, *journal, raft.Entry) { time.Sleep(5 * time.Second) }
		c.bootstrapAgain(3, member(1), raft.Member{ID: 2, Address: member(2).Address, Data: "own"}, member(3))
		time.Sleep(20 * time.Second)
		c.expectHealth(c.Nodes[3], raft.ErrMembersDiffer, "unlike servers [1 2]")
	})
}
