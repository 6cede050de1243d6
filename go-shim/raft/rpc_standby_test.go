package raft_test

import (
	"fmt"
	"net"
	"testing"
	"testing/synctest"
	"time"

	"pontoon.dev/go-shim/internal/test/simnet"
	"pontoon.dev/go-shim/raft"
)

func TestOnlyVotersKeepIdleConnections(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		defer time.Sleep(time.Minute) // the last packets arrive
		network := simnet.New(func(_, _ string) simnet.Link { return simnet.Link{Delay: time.Millisecond} })
		c := newGrowingCluster(t, func(id uint64) net.Listener {
			listener, _ := network.Listen(fmt.Sprint(id, ":1"))
			return listener
		})
		defer c.killAll()
		areConnected := func() bool {
			time.Sleep(15 * time.Second)
			before := network.Sent("2", "3")
			time.Sleep(5 * time.Second)
			return network.Sent("2", "3") > before
		}
		leader, second := c.nodes[1], c.startEmpty(2, true)
		c.must(leader.AddServer(c.Context(), second))
		c.must(leader.AddServer(c.Context(), c.startEmpty(3, true)))
		if areConnected() || network.Sent("2", "3") > 0 {
			t.Error("two learners have connected")
		}
		second.Learner = false
		c.must(leader.AddServer(c.Context(), second))
		if !areConnected() {
			t.Error("a promoted server has no connection with a learner")
		}
		c.must(leader.DemoteServer(c.Context(), 2))
		if areConnected() {
			t.Error("a demoted server keeps its connection with a learner")
		}
	})
}

func TestWrapperMayBeServedBeforeItHasANode(t *testing.T) {
	type store struct{ *raft.Node }
	type service struct{ *store }
	for _, wrapper := range []any{&store{}, &service{}} {
		if raft.Internals(wrapper) != nil {
			t.Errorf("%T has no node, but decides which connections are kept", wrapper)
		}
	}
}
