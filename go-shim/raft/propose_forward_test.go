package raft_test

import (
	"bytes"
	"context"
	"errors"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"pontoon.dev/go-shim/internal/forward"
	"pontoon.dev/go-shim/raft"
	"pontoon.dev/go-shim/raft/rafttest"
)

type replyFunc = func([]byte, error)

// onForward replaces the Send of the requests of one kind. A nil function ends that.
func (c *ledgers) onForward(kind forward.Kind, f func(request []byte, done replyFunc, send func(replyFunc))) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.intercept = func(_ uint64, request []byte, done replyFunc, send func(replyFunc)) {
		if m, ok := forward.Decode(request); ok && m.Kind == kind && f != nil {
			f(request, done, send)
		} else {
			send(done)
		}
	}
}

// start begins a Propose, and returns a function that waits for it.
func (c *ledgers) start(ctx context.Context, id uint64, command string) func() (raft.Result, error) {
	var result raft.Result
	var err error
	var call sync.WaitGroup
	node := c.Nodes[id]
	call.Go(func() { result, err = node.Propose(ctx, []byte(command)) })
	return func() (raft.Result, error) { call.Wait(); return result, err }
}

func TestForwardedProposalTakesTwoRoundTrips(t *testing.T) {
	runLedgers(t, 3, nil, func(c *ledgers) {
		_, follower := c.roles()
		c.Network.SetLinks(rafttest.Link{Delay: 10 * time.Millisecond})
		c.write(follower, 1)
		began := time.Now()
		c.write(follower, 10)
		if each := time.Since(began) / 10; each > 45*time.Millisecond {
			c.Errorf("a command takes %v", each)
		}
		var notLeader *raft.NotLeaderError
		if _, _, err := c.Nodes[follower].Start(nil); !errors.As(err, &notLeader) {
			c.Errorf("Start: %v", err)
		}
	})
}

func TestConcurrentForwardedProposalsWaitForNoReceipt(t *testing.T) {
	runLedgers(t, 3, func(config *raft.Config) { config.SnapshotBytes = 0 }, func(c *ledgers) {
		_, follower := c.roles()
		const roundTrip = 80 * time.Millisecond
		c.Network.SetLinks(rafttest.Link{Delay: roundTrip / 2})
		c.write(follower, 1)
		var clients sync.WaitGroup
		durations := make([]time.Duration, 300)
		for i := range durations {
			clients.Go(func() {
				began := time.Now()
				if _, err := c.Nodes[follower].Propose(context.Background(), []byte("x")); err != nil {
					c.Error(err)
				}
				durations[i] = time.Since(began)
			})
			time.Sleep(time.Millisecond)
		}
		clients.Wait()
		if longest := slices.Max(durations); longest > 2*roundTrip+roundTrip/4 {
			c.Errorf("a command takes %v with a round trip of %v", longest, roundTrip)
		}
	})
}

func TestStuckForwardedCommandBlocksNoOther(t *testing.T) {
	runLedgers(t, 3, nil, func(c *ledgers) {
		_, follower := c.roles()
		c.onForward(forward.Commands, func(request []byte, done replyFunc, send func(replyFunc)) {
			if !bytes.Contains(request, []byte("stuck")) {
				send(done)
			}
		})
		wait := c.start(context.Background(), follower, "stuck")
		time.Sleep(20 * time.Millisecond)
		began := time.Now()
		if c.write(follower, 30); time.Since(began) > time.Second {
			c.Errorf("the other commands take %v", time.Since(began))
		}
		c.onForward(0, nil)
		c.written = append(c.written, "stuck")
		if result, err := wait(); err != nil || result.Value != len(c.written) {
			c.Errorf("%+v, %v", result, err)
		}
		c.agree()
	})
}

func TestLargeForwardedCommandsAreSentOnceOnASlowLink(t *testing.T) {
	runLedgers(t, 3, func(config *raft.Config) { config.SnapshotBytes = 0 }, func(c *ledgers) {
		leader, follower := c.roles()
		c.Network.SetLink(follower, leader, rafttest.Link{Delay: time.Millisecond, BytesPerSecond: 1 << 20})
		var sent atomic.Int64
		c.onForward(forward.Commands, func(request []byte, done replyFunc, send func(replyFunc)) {
			sent.Add(int64(len(request)))
			send(done)
		})
		const count, size = 8, 300 << 10
		var calls []func() (raft.Result, error)
		for range count {
			calls = append(calls, c.start(context.Background(), follower, strings.Repeat("x", size)))
			time.Sleep(5 * time.Millisecond)
		}
		for _, wait := range calls {
			_, err := wait()
			c.must(err)
		}
		if sent.Load() > count*size+1000 {
			c.Errorf("%d bytes were sent for %d", sent.Load(), count*size)
		}
	})
}

func TestEqualCommandsGetTheirOwnResultsBeforeTheReceipt(t *testing.T) {
	runLedgers(t, 3, func(config *raft.Config) { config.SnapshotBytes = 0 }, func(c *ledgers) {
		c.roles()
		c.onForward(forward.Commands, func(_ []byte, done replyFunc, send func(replyFunc)) {
			send(func(reply []byte, err error) { time.AfterFunc(1200*time.Millisecond, func() { done(reply, err) }) })
		})
		first := c.Leader().State().LastIndex
		var calls []func() (raft.Result, error)
		for i := range 30 {
			calls = append(calls, c.start(context.Background(), uint64(i%3+1), "same"))
			c.written = append(c.written, "same")
			time.Sleep(time.Millisecond) // they go into several batches
		}
		seen := map[uint64]bool{}
		for _, wait := range calls {
			result, err := wait()
			if err != nil || result.Value != int(result.Index-first) || seen[result.Index] {
				c.Errorf("%+v, %v", result, err)
			}
			seen[result.Index] = true
		}
		c.agree()
	})
}

func TestLateCopiesOfForwardedCommandsHaveNoEffect(t *testing.T) {
	runLedgers(t, 3, nil, func(c *ledgers) {
		leader, follower := c.roles()
		copies := make(chan []byte, 100)
		c.onForward(forward.Commands, func(request []byte, done replyFunc, send func(replyFunc)) {
			copies <- slices.Clone(request)
			send(done)
			send(done)
		})
		var requests [][]byte
		replay := func() {
			for len(copies) > 0 {
				requests = append(requests, <-copies)
			}
			for _, request := range requests {
				for _, node := range c.Nodes {
					_, err := node.Handle(request)
					c.must(err)
					if _, err := node.Handle(request[:len(request)-1]); !errors.Is(err, raft.ErrBadRequest) {
						c.Fatalf("a truncated request: %v", err)
					}
				}
			}
			c.write(follower, 1)
		}
		c.write(follower, 3)
		replay()
		c.Start(follower)
		replay()
		replay()
		c.Start(leader)
		replay()
		c.agree()
	})
}

func TestRejectedCommandStaysRejected(t *testing.T) {
	runLedgers(t, 3, func(config *raft.Config) { config.MaxBacklogBytes = 40 }, func(c *ledgers) {
		leader, follower := c.roles()
		var request []byte
		c.onForward(forward.Commands, func(sent []byte, done replyFunc, send func(replyFunc)) {
			request = slices.Clone(sent)
			c.written = append(c.written, "fills-the-backlog")
			c.Nodes[leader].Start([]byte(c.written[0]))
			send(done)
		})
		if _, err := c.start(context.Background(), follower, "rejected")(); !errors.Is(err, raft.ErrOverloaded) {
			c.Fatal(err)
		}
		c.onForward(0, nil)
		c.agree()
		c.Nodes[leader].Handle(request)
		c.write(follower, 1)
	})
}

func TestForwardingAcrossALeaderCrash(t *testing.T) {
	for name, isDelivered := range map[string]bool{"request lost": false, "receipt lost": true} {
		t.Run(name, func(t *testing.T) {
			runLedgers(t, 3, nil, func(c *ledgers) {
				leader, follower := c.roles()
				c.onForward(forward.Commands, func(_ []byte, _ replyFunc, send func(replyFunc)) { // done is never called
					if isDelivered {
						send(func([]byte, error) {})
					}
				})
				wait := c.start(context.Background(), follower, "x")
				time.Sleep(100 * time.Millisecond)
				c.Start(leader)
				c.onForward(0, nil)
				if result, err := wait(); isDelivered && !errors.Is(err, raft.ErrLeadershipLost) || !isDelivered && result.Value != 1 {
					c.Errorf("%+v, %v", result, err)
				}
				c.written = []string{"x"}
				c.write(follower, 1)
				c.agree()
			})
		})
	}
}

func TestForwardedCommandInASnapshotIsOvertaken(t *testing.T) {
	for _, receiptDelay := range []time.Duration{0, 3 * time.Second} {
		runLedgers(t, 3, nil, func(c *ledgers) {
			leader, follower := c.roles()
			c.onForward(forward.Commands, func(_ []byte, done replyFunc, send func(replyFunc)) {
				send(func(reply []byte, err error) { time.AfterFunc(receiptDelay, func() { done(reply, err) }) })
			})
			c.Network.Filter(func(_, to uint64, _ []byte) bool { return to != follower })
			wait := c.start(context.Background(), follower, "x")
			c.written = []string{"x"}
			time.Sleep(20 * time.Millisecond)
			c.write(leader, 50)
			_, err := c.Nodes[leader].TakeSnapshot(context.Background())
			c.must(err)
			c.Network.Filter(nil)
			if _, err := wait(); !errors.Is(err, raft.ErrOvertaken) {
				c.Errorf("with a receipt after %v: %v", receiptDelay, err)
			}
			c.agree()
		})
	}
}

func TestForwardingEndsWithoutALeader(t *testing.T) {
	runLedgers(t, 3, nil, func(c *ledgers) {
		_, follower := c.roles()
		c.Network.Filter(func(_, to uint64, _ []byte) bool { return to != follower })
		wait := c.start(context.Background(), follower, "x")
		time.Sleep(20 * time.Millisecond)
		c.Network.Isolate(follower, true)
		if _, err := wait(); !errors.Is(err, raft.ErrLeadershipLost) {
			c.Errorf("an appended command: %v", err)
		}
		if _, err := c.start(context.Background(), follower, "y")(); !errors.Is(err, raft.ErrNotLeader) {
			c.Errorf("a command that was not sent: %v", err)
		}
	})
}

func TestForwardedCommandsAreBoundedAndForgottenWhenCanceled(t *testing.T) {
	runLedgers(t, 3, func(config *raft.Config) { config.MaxBacklogBytes = 330 }, func(c *ledgers) {
		_, follower := c.roles()
		node := c.Nodes[follower]
		if _, err := node.Propose(context.Background(), make([]byte, 32<<20+1)); !errors.Is(err, raft.ErrTooLarge) {
			c.Errorf("a large command: %v", err)
		}
		c.onForward(forward.Commands, func([]byte, replyFunc, func(replyFunc)) {})
		ctx, cancel := context.WithTimeout(context.Background(), time.Second)
		defer cancel()
		var calls []func() (raft.Result, error)
		for range 25 {
			calls = append(calls, c.start(ctx, follower, "x"))
		}
		outcomes := map[bool]int{}
		for _, wait := range calls {
			_, err := wait()
			outcomes[errors.Is(err, raft.ErrOverloaded)]++
		}
		if stats := node.Stats(); outcomes[true] != 15 || stats.Proposals > 0 || stats.BacklogBytes > 0 {
			c.Errorf("%v, %+v", outcomes, stats)
		}
		time.Sleep(time.Second)
		c.onForward(0, nil)
		c.write(follower, 1)

		c.onForward(forward.Commands, func([]byte, replyFunc, func(replyFunc)) {})
		wait := c.start(context.Background(), follower, "x")
		time.Sleep(time.Second)
		c.must(node.Close())
		if _, err := wait(); err != raft.ErrClosed {
			c.Errorf("after Close: %v", err)
		}
	})
}

func TestShutdownLosesNoForwardedCommand(t *testing.T) {
	runLedgers(t, 5, nil, func(c *ledgers) {
		leader, follower := c.roles()
		wait := c.start(context.Background(), follower, "x")
		time.Sleep(time.Millisecond)
		c.must(c.Nodes[follower].Shutdown(context.Background()))
		_, err := wait()
		c.must(err)
		c.written = []string{"x"}
		go c.Nodes[leader].Shutdown(context.Background())
		c.write(follower%5+1, 20)
	})
}
