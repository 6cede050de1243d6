package raft_test

import (
	"fmt"
	"sync"
	"testing"
	"time"

	"pontoon.dev/go-shim/raft"
	"pontoon.dev/go-shim/raft/rafttest"
)

// longestCall returns the longest call of 32 callers. They pause for a few microseconds between their calls, as clients on
// sockets do, and the first caller for firstPause.
func longestCall(call func(), firstPause time.Duration) time.Duration {
	var running sync.WaitGroup
	var mu sync.Mutex
	var longest time.Duration
	end := time.Now().Add(100 * time.Millisecond)
	for caller := range 32 {
		pause := time.Duration(caller) * time.Microsecond
		if caller == 0 {
			pause = firstPause
		}
		running.Go(func() {
			for time.Now().Before(end) {
				began := time.Now()
				call()
				mu.Lock()
				longest = max(longest, time.Since(began))
				mu.Unlock()
				time.Sleep(pause)
			}
		})
	}
	running.Wait()
	return longest
}

// A call waits at most for the round that is in progress, and then for its own.
func TestCallerThatPausesDelaysNoOther(t *testing.T) {
	const roundTrip = 400 * time.Microsecond
	for name, call := range map[string]func(c *cluster, leader *raft.Node) error{
		"writes": func(c *cluster, leader *raft.Node) error {
			_, err := leader.Propose(c.Context(), []byte("x"))
			return err
		},
		"reads": func(c *cluster, leader *raft.Node) error { return leader.Read(c.Context()) },
	} {
		for _, pause := range []time.Duration{time.Millisecond, 3 * time.Millisecond} {
			t.Run(fmt.Sprint(name, " ", pause), func(t *testing.T) {
				run(t, 3, func(c *cluster) {
					c.Network.SetLinks(rafttest.Link{Delay: roundTrip / 2})
					c.propose("first")
					time.Sleep(time.Second) // a new leader sends one request at a time until a follower has replied
					leader := c.Leader()
					longest := longestCall(func() {
						if err := call(c, leader); err != nil {
							c.Error(err)
						}
					}, pause)
					if longest > 2*roundTrip {
						c.Errorf("a call took %v, with a round trip of %v", longest, roundTrip)
					}
				})
			})
		}
	}
}
