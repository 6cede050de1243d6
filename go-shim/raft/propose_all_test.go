package raft_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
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
	runLedgers(t, 3, nil, func(c *ledgers) {
		leader, _ := c.roles()
		tooLarge := make([]byte, 33<<20)
		results, errs := c.Nodes[leader].ProposeAll(context.Background(), [][]byte{[]byte("a"), tooLarge, []byte("b")})
		if len(errs) != 3 || errs[0] != nil || results[0].Value != 1 || !errors.Is(errs[1], raft.ErrTooLarge) || errs[2] != nil || results[2].Value != 2 {
			c.Errorf("%+v, %v", results, errs)
		}
		ended, cancel := context.WithCancel(context.Background())
		cancel()
		if _, errs := c.Nodes[leader].ProposeAll(ended, c.nextCommands(2)); len(errs) != 2 || errs[0] != ended.Err() || errs[1] != ended.Err() {
			c.Errorf("with an ended context: %v", errs)
		}
		c.written = []string{"a", "b"}
		c.agree()
	})
}

func TestProposeAllStopsAtTheBacklogLimit(t *testing.T) {
	runLedgers(t, 3, func(config *raft.Config) { config.MaxBacklogBytes = 1 << 20 }, func(c *ledgers) {
		leader, _ := c.roles()
		_, errs := c.Nodes[leader].ProposeAll(context.Background(), slices.Repeat([][]byte{make([]byte, 600<<10)}, 3))
		if len(errs) != 3 || errs[0] != nil || errs[1] != nil || !errors.Is(errs[2], raft.ErrOverloaded) {
			c.Errorf("%v", errs)
		}
	})
}

// The backlog's limit would reject commands if they were all in flight together.
func TestLargeProposeAllHasLittleInFlight(t *testing.T) {
	runLedgers(t, 3, func(config *raft.Config) { config.MaxBacklogBytes = 5 << 20 }, func(c *ledgers) {
		leader, _ := c.roles()
		commands := slices.Repeat([][]byte{make([]byte, 1<<20)}, 9)
		results, errs := c.Nodes[leader].ProposeAll(context.Background(), commands)
		if errs != nil || results[8].Index != results[0].Index+8 {
			c.Errorf("%+v, %v", results, errs)
		}
	})
}

func TestLargeProposeAllWaitsForALeaderOnce(t *testing.T) {
	runLedgers(t, 3, nil, func(c *ledgers) {
		leader, follower := c.roles()
		c.Network.Isolate(follower, true)
		c.write(leader, 1)
		time.Sleep(time.Minute)
		wait := func(count int) time.Duration {
			began := time.Now()
			_, errs := c.Nodes[follower].ProposeAll(context.Background(), slices.Repeat([][]byte{make([]byte, 4<<20)}, count))
			if len(errs) != count || !errors.Is(errs[0], raft.ErrNotLeader) || !errors.Is(errs[count-1], raft.ErrNotLeader) {
				c.Errorf("%v", errs)
			}
			return time.Since(began)
		}
		if one, many := wait(1), wait(5); many >= 2*one {
			c.Errorf("one command waits for %v, and five for %v", one, many)
		}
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
