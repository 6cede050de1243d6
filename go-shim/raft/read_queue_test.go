package raft_test

import (
	"context"
	"errors"
	"io"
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
		errs := concurrently(2000, func(i int) error {
			time.Sleep(time.Duration(i) * 2 * time.Millisecond)
			ctx, cancel := context.WithTimeout(c.Context(), 7*roundTrip)
			defer cancel()
			return follower.Read(ctx)
		})()
		if err := errors.Join(errs...); err != nil {
			c.Errorf("%.100v", err)
		}
		for _, id := range c.Voters {
			c.Crash(id)
		}
		time.Sleep(time.Second) // for the requests on their way
	})
}

func TestLeaderTakesTheReadsOfManyFollowers(t *testing.T) {
	const roundTrip = 30 * time.Millisecond
	rafttest.Run(t, 41, func(c *rafttest.Cluster) {
		leader, _ := latencyCell{roundTrip: roundTrip}.start(c)
		errs := concurrently(40*200, func(i int) error {
			time.Sleep(time.Duration(i/40) * 2 * time.Millisecond)
			ctx, cancel := context.WithTimeout(c.Context(), 4*roundTrip)
			defer cancel()
			return c.Nodes[(leader.State().ID+uint64(i%40))%41+1].Read(ctx)
		})()
		if err := errors.Join(errs...); err != nil {
			c.Errorf("%.100v", err)
		}
	})
}
