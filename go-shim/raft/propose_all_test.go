//go:build go1.25

package raft_test

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"time"

	"pontoon.dev/go-shim/raft"
)

func (c *ledgers) nextCommands(count int) (commands [][]byte) {
	for i := range count {
		commands = append(commands, fmt.Append(nil, "b", len(c.written)+i))
	}
	return commands
}

func TestProposeAllReturnsEachResult(t *testing.T) {
	runLedgers(t, 3, nil, func(c *ledgers) {
		leader, follower := c.roles()
		for _, id := range []uint64{leader, follower} {
			for _, count := range []int{0, 1, 50} {
				commands := c.nextCommands(count)
				results, errs := c.Nodes[id].ProposeAll(context.Background(), commands)
				if errs != nil || len(results) != count {
					c.Fatalf("server %d: %d results for %d commands: %v", id, len(results), count, errs)
				}
				c.written = c.fsms[id].commands()
				for i, result := range results {
					if c.written[result.Value.(int)-1] != string(commands[i]) || id == leader && result.Index != results[0].Index+uint64(i) {
						c.Errorf("server %d: %s has the result %+v", id, commands[i], result)
					}
				}
			}
		}
		c.agree()
	})
}

func TestCommandsOfProposeAllFailByThemselves(t *testing.T) {
	runLedgers(t, 3, func(config *raft.Config) { config.MaxBacklogBytes = 33 << 20 }, func(c *ledgers) {
		leader, _ := c.roles()
		tooLarge := make([]byte, 33<<20)
		results, errs := c.Nodes[leader].ProposeAll(context.Background(), [][]byte{[]byte("a"), tooLarge, []byte("b")})
		if len(errs) != 3 || errs[0] != nil || results[0].Value != 1 || !errors.Is(errs[1], raft.ErrTooLarge) || !errors.Is(errs[2], raft.ErrOverloaded) {
			c.Errorf("%+v, %v", results, errs)
		}
		ended, cancel := context.WithCancel(context.Background())
		cancel()
		if _, errs := c.Nodes[leader].ProposeAll(ended, c.nextCommands(2)); len(errs) != 2 || errs[0] != ended.Err() || errs[1] != ended.Err() {
			c.Errorf("with an ended context: %v", errs)
		}
		c.written = []string{"a"}
		c.agree()
	})
}

func TestProposeAllOutlastsALeader(t *testing.T) {
	runLedgers(t, 3, nil, func(c *ledgers) {
		leader, follower := c.roles()
		c.write(follower, 1)
		c.Crash(leader)
		if _, errs := c.Nodes[follower].ProposeAll(context.Background(), c.nextCommands(20)); errs != nil || len(c.fsms[follower].commands()) != 21 {
			c.Errorf("%v, with the commands %q", errs, c.fsms[follower].commands())
		}
	})
}

func TestProposeDuringShutdownFailsWithoutWaiting(t *testing.T) {
	runLedgers(t, 3, nil, func(c *ledgers) {
		leader, _ := c.roles()
		node := c.Nodes[leader]
		c.Network.Isolate(leader, true)
		go node.Shutdown(context.Background())
		time.Sleep(time.Millisecond)
		began := time.Now()
		if _, err := node.Propose(context.Background(), nil); !errors.Is(err, raft.ErrNotLeader) || time.Since(began) > 0 {
			c.Errorf("%v after %v", err, time.Since(began))
		}
	})
}
