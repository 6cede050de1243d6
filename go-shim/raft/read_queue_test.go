package raft_test

import (
	"context"
	"errors"
	"io"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"pontoon.dev/go-shim/raft"
	"pontoon.dev/go-shim/raft/rafttest"
)

// queuedSender is a transport whose destinations handle its requests one at a time.
type queuedSender struct {
	nodes *[4]atomic.Pointer[raft.Node]
	turns [4]chan struct{}
	delay time.Duration
}

func (s *queuedSender) Send(to uint64, request []byte, done func([]byte, error)) {
	go func() {
		time.Sleep(s.delay)
		s.turns[to] <- struct{}{}
		reply, err := []byte(nil), io.EOF
		if node := s.nodes[to].Load(); node != nil {
			reply, err = node.Handle(request)
		}
		<-s.turns[to]
		time.Sleep(s.delay)
		done(reply, err)
	}()
}

// The leader's Handle waits for a round trip with each of a follower's read requests.
func TestFollowersReadsDoNotFillAQueuePerSender(t *testing.T) {
	const roundTrip = 70 * time.Millisecond
	rafttest.Run(t, 3, func(c *rafttest.Cluster) {
		var nodes [4]atomic.Pointer[raft.Node]
		c.New = func(config raft.Config) (*raft.Node, error) {
			sender := &queuedSender{nodes: &nodes, delay: roundTrip / 2}
			for to := range sender.turns {
				sender.turns[to] = make(chan struct{}, 1)
			}
			node, err := raft.New(config, &bulkState{}, c.Stores[config.ID], sender)
			nodes[config.ID].Store(node)
			return node, err
		}
		c.StartAll()
		follower := c.Nodes[c.Leader().State().ID%3+1]
		time.Sleep(time.Second)
		var calls sync.WaitGroup
		var failures atomic.Int64
		for range 500 {
			calls.Go(func() {
				ctx, cancel := context.WithTimeout(c.Context(), 7*roundTrip)
				defer cancel()
				if follower.Read(ctx) != nil {
					failures.Add(1)
				}
			})
			time.Sleep(4 * time.Millisecond)
		}
		if calls.Wait(); failures.Load() > 0 {
			c.Errorf("%d of 500 reads have failed", failures.Load())
		}
		for _, id := range c.Voters {
			c.Crash(id)
		}
		time.Sleep(time.Second) // for the requests on their way
	})
}

// Twenty followers on long links have that many requests in flight. Copies of one stand in for them.
func TestLeaderTakesTheReadsOfManyFollowers(t *testing.T) {
	rafttest.Run(t, 3, func(c *rafttest.Cluster) {
		leader, follower := latencyCell{roundTrip: 30 * time.Millisecond}.start(c)
		var request atomic.Pointer[[]byte]
		leaderID := leader.State().ID
		c.Network.Filter(func(_, to uint64, sent []byte) bool {
			if to == leaderID {
				request.Store(new(slices.Clone(sent)))
			}
			return true
		})
		errs := []error{follower.Read(c.Context())}
		errs = append(errs, concurrently(320, func(int) error { _, err := leader.Handle(*request.Load()); return err })()...)
		if err := errors.Join(errs...); err != nil {
			c.Errorf("%.100v", err)
		}
	})
}
