package raft_test

import (
	"context"
	"flag"
	"fmt"
	"net"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"pontoon.dev/go-shim/internal/test/simnet"
	"pontoon.dev/go-shim/raft"
)

var removals = flag.Uint64("removals", 20, "the number of servers that are removed over loopback")

// removeInTurn lets servers 3 and up join and leave, and checks that each learns that it has left.
func (c *tcpCluster) removeInTurn(count uint64, beforeRemoval func(old uint64)) {
	defer c.killAll()
	leader := c.nodes[1]
	c.must(leader.AddServer(c.Context(), c.startEmpty(2, false)))
	c.must(leader.AddServer(c.Context(), c.startEmpty(3, false)))
	for old := uint64(3); old < 3+count; old++ {
		ctx, cancel := context.WithTimeout(c.Context(), 30*time.Second)
		defer cancel()
		c.settle()
		next := c.startEmpty(old+1, false)
		if old%2 == 0 {
			beforeRemoval(old)
			c.must(leader.ReplaceServer(ctx, old, next))
		} else {
			c.must(leader.AddServer(ctx, next))
			beforeRemoval(old)
			c.must(leader.RemoveServer(ctx, old))
		}
		for event := range c.nodes[old].Subscribe(ctx) {
			if !slices.ContainsFunc(event.Members, func(m raft.Member) bool { return m.ID == old }) {
				break
			}
		}
		if ctx.Err() != nil {
			c.Errorf("server %d still lists itself", old)
		}
		c.kill(old)
	}
}

func TestRemovedServerLearnsOfItOverLoopback(t *testing.T) {
	c := newGrowingCluster(t, func(uint64) net.Listener { return listenAt(t, "127.0.0.1:0") })
	c.removeInTurn(*removals, func(uint64) {})
}

func TestRemovedServerLearnsOfItBehindOtherEntries(t *testing.T) {
	for _, commands := range []int{0, 3, 7} { // the last exceeds one window, but not two
		t.Run(fmt.Sprint(commands), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				defer time.Sleep(time.Minute) // the last packets arrive
				var distant sync.Map
				network := simnet.New(func(_, to string) simnet.Link {
					if _, ok := distant.Load(to); ok {
						return simnet.Link{Delay: 200 * time.Millisecond, BytesPerSecond: 1 << 20}
					}
					return simnet.Link{Delay: 100 * time.Microsecond}
				})
				c := newGrowingCluster(t, func(id uint64) net.Listener {
					listener, _ := network.Listen(fmt.Sprint(id, ":1"))
					return listener
				})
				c.removeInTurn(4, func(old uint64) {
					distant.Store(fmt.Sprint(old), true)
					for range commands {
						_, err := c.nodes[1].Propose(c.Context(), make([]byte, 16<<10))
						c.must(err)
					}
				})
			})
		})
	}
}
