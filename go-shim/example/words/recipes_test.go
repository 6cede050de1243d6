package main

import (
	"bytes"
	"context"
	"fmt"
	"log"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"pontoon.dev/go-shim/raft"
	"pontoon.dev/go-shim/raft/rafttest"
)

// runWithAddresses runs three servers whose addresses have the form that package cluster gives them.
func runWithAddresses(t *testing.T, test func(c *rafttest.Cluster)) {
	rafttest.Run(t, 3, func(c *rafttest.Cluster) {
		var members []raft.Member
		for _, id := range c.Voters {
			members = append(members, raft.Member{ID: id, Address: fmt.Sprintf("raft-%d:1,web-%[1]d:2", id)})
		}
		for _, id := range c.Voters {
			checker(t)(raft.Bootstrap(c.Stores[id], members...))
		}
		c.New = func(config raft.Config) (*raft.Node, error) {
			config.Voters = nil
			return raft.New(config, struct{ raft.FSM }{echo{}}, c.Stores[config.ID], c.Network.Endpoint(config.ID))
		}
		c.StartAll()
		time.Sleep(10 * time.Second)
		test(c)
	})
}

// docs/reference/go-service.md shows this check.
func allowLocalRead(ctx context.Context, server *raft.Node, hasCaughtUp *atomic.Bool) error {
	if !hasCaughtUp.Load() { // an atomic.Bool that is false at every start
		if err := server.Read(ctx); err != nil {
			return err
		}
		hasCaughtUp.Store(true)
	}
	return nil
}

func TestDocumentedLocalReadsNeedALeaderOnlyAfterAStart(t *testing.T) {
	runWithAddresses(t, func(c *rafttest.Cluster) {
		id := c.Leader().State().ID%3 + 1
		var hasCaughtUp atomic.Bool
		for step, s := range []struct{ isIsolated, mayRead bool }{{true, false}, {false, true}, {true, true}} {
			c.Network.Isolate(id, s.isIsolated)
			ctx, cancel := context.WithTimeout(c.Context(), 10*time.Second)
			err := allowLocalRead(ctx, c.Nodes[id], &hasCaughtUp)
			cancel()
			if (err == nil) != s.mayRead {
				t.Errorf("step %d: got %v", step, err)
			}
		}
	})
}

// docs/reference/go-service.md shows these loops.
func TestDocumentedLoopsFindTheLeaderAndASilentFollower(t *testing.T) {
	runWithAddresses(t, func(c *rafttest.Cluster) {
		server, check := c.Leader(), checker(t)
		var address string
		state := server.State()
		members, err := server.Members()
		check(err)
		for _, m := range members {
			if state.HasLeader && m.ID == state.Leader {
				_, address, _ = strings.Cut(m.Address, ",")
			}
		}
		if address != fmt.Sprintf("web-%d:2", state.ID) {
			t.Errorf("server %d has the address %q", state.ID, address)
		}

		silent := state.ID%3 + 1
		c.Crash(silent)
		time.Sleep(11 * time.Second)
		var logged bytes.Buffer
		log := log.New(&logged, "", 0)
		for _, peer := range server.Stats().Peers { // empty unless this server leads
			if peer.Silence > 10*time.Second {
				log.Printf("server %d has not replied for %v", peer.ID, peer.Silence)
			}
		}
		if got := logged.String(); strings.Count(got, "\n") != 1 || !strings.HasPrefix(got, fmt.Sprint("server ", silent)) {
			t.Errorf("the log has %q", got)
		}
	})
}
