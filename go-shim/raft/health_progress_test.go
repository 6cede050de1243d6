package raft_test

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"pontoon.dev/go-shim/internal/core"
	"pontoon.dev/go-shim/raft"
	"pontoon.dev/go-shim/raft/rafttest"
)

var quietLogger = slog.New(slog.DiscardHandler)

// detection is the time within which Health reports a fault: four election timeouts.
const detection = 8 * time.Second

// expectHealth checks the kind of a node's Health and the words in its text.
func (c *cluster) expectHealth(node *raft.Node, kind error, words ...string) {
	c.Helper()
	err := node.Health()
	if !errors.Is(err, kind) {
		c.Fatalf("server %d: Health returns %v, want %v", c.id(node), err, kind)
	}
	for _, word := range words {
		if !strings.Contains(err.Error(), word) {
			c.Errorf("server %d: Health lacks %q: %v", c.id(node), word, err)
		}
	}
}

func (c *cluster) expectLogged(text string, want int) {
	c.Helper()
	if got := strings.Count(c.Logs(), text); got != want {
		c.Errorf("the log has %q %d times, want %d:\n%s", text, got, want, c.Logs())
	}
}

func TestIdleFollowerReportsThatItCannotReachItsLeader(t *testing.T) {
	for name, delay := range map[string]time.Duration{"rejected": 0, "dropped": 30 * time.Second} {
		t.Run(name, func(t *testing.T) {
			routed(t, 3, func(c *cluster, leader *raft.Node) {
				id := c.other(leader)
				c.Network.Filter(func(from, _ uint64, _ []byte) bool {
					if from == id {
						time.Sleep(delay)
					}
					return from != id
				})
				time.Sleep(detection)
				c.expectHealth(c.Nodes[id], raft.ErrLeaderUnreachable, rafttest.Address(c.id(leader)))
				c.expectHealth(c.Nodes[id], raft.ErrNoLeader)
				c.expectHealth(leader, nil)
				time.Sleep(time.Minute)
				c.Network.Filter(nil)
				time.Sleep(time.Second)
				c.expectHealth(c.Nodes[id], nil)
				time.Sleep(detection)
				for _, text := range []string{"cannot serve", "serves again", "a server is unreachable", "replies again"} {
					c.expectLogged(text, 1)
				}
			})
		})
	}
}

func TestLateRepliesDoNotDelayTheReportOfAnUnreachableLeader(t *testing.T) {
	routed(t, 3, func(c *cluster, leader *raft.Node) {
		id := c.other(leader)
		var isDropping atomic.Bool
		c.Network.Filter(func(from, _ uint64, _ []byte) bool {
			if from != id {
				return true
			}
			passes := !isDropping.Load()
			time.Sleep(5 * time.Second)
			return passes
		})
		time.Sleep(detection)
		isDropping.Store(true)
		time.Sleep(detection)
		c.expectHealth(c.Nodes[id], raft.ErrLeaderUnreachable)
		c.Network.Filter(nil)
		c.healthy()
	})
}

// dropEntries drops the requests with entries to some servers, as a link with a wrong MTU does.
func (c *cluster) dropEntries(isAffected func(id uint64) bool) {
	c.Network.Filter(func(_, to uint64, request []byte) bool {
		message, _, _ := raft.Describe(request)
		if isAffected(to) && message.Entries > 0 {
			time.Sleep(30 * time.Second)
			return false
		}
		return true
	})
}

func TestHealthReportsALeaderThatDoesNotCommit(t *testing.T) {
	routed(t, 3, func(c *cluster, leader *raft.Node) {
		c.dropEntries(func(uint64) bool { return true })
		leader.Start([]byte("b"))
		time.Sleep(detection)
		healthy := 0 // leaders come and go, and the first new one has two seconds to commit
		for range 300 {
			if err := leader.Health(); !errors.Is(err, raft.ErrNotCommitting) && !errors.Is(err, raft.ErrNoLeader) {
				healthy++
			}
			time.Sleep(100 * time.Millisecond)
		}
		if healthy > 20 {
			c.Errorf("%d of 300 results of Health name no fault", healthy)
		}
		c.Network.Filter(nil)
		c.healthy()
	})
}

// A link that carries only short messages keeps the leader in place.
func TestHealthReportsAStableLeaderThatDoesNotCommit(t *testing.T) {
	routed(t, 2, func(c *cluster, leader *raft.Node) {
		c.Network.SetLinks(rafttest.Link{Delay: time.Millisecond})
		c.Network.Filter(func(_, _ uint64, request []byte) bool { return len(request) < 1500 })
		leader.Start(make([]byte, 2000))
		time.Sleep(detection)
		c.expectHealth(leader, raft.ErrNotCommitting, "long messages")
		c.Network.Filter(nil)
		time.Sleep(time.Second)
		c.expectHealth(leader, nil)
	})
}

func TestHealthReportsAFollowerThatAppliesTooSlowly(t *testing.T) {
	routed(t, 3, func(c *cluster, leader *raft.Node) {
		slow := c.other(leader)
		c.fsms[slow].after = func(*journal, raft.Entry) { time.Sleep(time.Second) }
		for i := range 40 { // each entry is a batch of its own, so the FSM never counts as stalled
			if c.propose(strings.Repeat("x", 64<<10)); i > 30 {
				c.expectHealth(c.Nodes[slow], raft.ErrBehind)
			}
			time.Sleep(time.Second / 2)
		}
		c.expectHealth(leader, nil)
		time.Sleep(21 * time.Second) // 40 entries take 40 seconds
		c.expectHealth(c.Nodes[slow], nil)
	})
}

func TestServersThatServeStayHealthy(t *testing.T) {
	routed(t, 3, func(c *cluster, leader *raft.Node) {
		c.Network.SetLinks(rafttest.Link{Delay: 100 * time.Millisecond, Jitter: 20 * time.Millisecond, Loss: 0.02})
		for _, store := range c.Stores {
			store.SetDelay(50 * time.Millisecond)
		}
		for i := range 600 {
			if i < 300 { // at first the log always has uncommitted entries, and then it is idle
				leader.Start([]byte("x"))
			}
			time.Sleep(100 * time.Millisecond)
			for _, node := range c.Nodes {
				c.expectHealth(node, nil)
			}
		}
		c.expectLogged("level=WARN", 0)
	})
}

// The disk is always busy, but no write takes an election timeout.
func TestFollowerWithASlowDiskDoesNotBlameTheNetwork(t *testing.T) {
	routed(t, 3, func(c *cluster, leader *raft.Node) {
		slow := c.other(leader)
		c.Stores[slow].SetDelay(1900 * time.Millisecond)
		for range 600 {
			leader.Start([]byte("x"))
			time.Sleep(100 * time.Millisecond)
			if err := c.Nodes[slow].Health(); errors.Is(err, raft.ErrLeaderUnreachable) {
				c.Fatal(err)
			}
		}
	})
}

func TestServerIsHealthyAsSoonAsALongOutageEnds(t *testing.T) {
	routed(t, 2, func(c *cluster, leader *raft.Node) {
		c.Network.Isolate(1, true)
		leader.Start([]byte("b"))
		time.Sleep(time.Minute)
		for _, node := range c.Nodes {
			c.expectHealth(node, raft.ErrNoLeader, "no reply from server", rafttest.Address(3-c.id(node)), "unreachable", "recover")
		}
		c.expectLogged("cannot serve", 2)
		c.Network.Isolate(1, false)
		c.Leader()
		for _, node := range c.Nodes {
			c.expectHealth(node, nil)
		}
	})
}

// Servers that hang reject no request, so only the lack of replies shows them.
func TestHealthNamesServersThatHang(t *testing.T) {
	for offset := time.Duration(0); offset < 2*time.Second; offset += 170 * time.Millisecond {
		routed(t, 3, func(c *cluster, _ *raft.Node) {
			time.Sleep(offset)
			c.Network.Filter(func(_, _ uint64, _ []byte) bool {
				time.Sleep(30 * time.Second)
				return false
			})
			for waited := time.Duration(0); waited < 2*detection; waited += 100 * time.Millisecond {
				for _, node := range c.Nodes {
					if err := node.Health(); waited >= detection || (err != nil && err.Error() != raft.ErrNoLeader.Error()) {
						c.expectHealth(node, raft.ErrNoLeader, "no reply from server")
					}
				}
				time.Sleep(100 * time.Millisecond)
			}
		})
	}
}

// Elections repeat, because only votes arrive. A request for a vote that is in flight is no silence.
func TestHealthDoesNotNameServersThatReply(t *testing.T) {
	routed(t, 3, func(c *cluster, _ *raft.Node) {
		c.Network.Filter(func(_, _ uint64, request []byte) bool {
			if info, _ := core.Describe(request); core.MessageKind(info.Kind) == core.AppendEntries {
				time.Sleep(10 * time.Minute)
				return false
			}
			time.Sleep(40 * time.Millisecond)
			return true
		})
		for range 3000 {
			time.Sleep(20 * time.Millisecond)
			for id, node := range c.Nodes {
				if err := node.Health(); node.State().Role != raft.Follower && strings.Contains(fmt.Sprint(err), "start those") {
					c.Fatalf("server %d: %v", id, err)
				}
			}
		}
	})
}

func TestHealthWithoutALeaderSaysWhatToDo(t *testing.T) {
	routed(t, 4, func(c *cluster, leader *raft.Node) {
		removed := c.other(leader)
		if err := leader.RemoveServer(c.Context(), removed); err != nil {
			c.Fatal(err)
		}
		c.Start(5)
		time.Sleep(detection)
		c.expectHealth(c.Nodes[removed], raft.ErrNoLeader, "was removed")
		c.expectHealth(c.Nodes[5], raft.ErrNoLeader, "add it")
		for _, id := range c.Voters {
			if id != removed && id != c.id(leader) {
				c.Crash(id)
				c.Stores[id] = &rafttest.Storage{}
				c.Start(id)
			}
		}
		time.Sleep(detection)
		c.expectHealth(leader, raft.ErrNoLeader, "new storage", "recover")
	})
}

func TestBothClustersWarnWhileTheyShareAnAddress(t *testing.T) {
	routed(t, 3, func(c *cluster, leader *raft.Node) {
		id := c.other(leader)
		c.Crash(id)
		if err := raft.Recover(raft.Config{ID: id}, c.Stores[id]); err != nil {
			c.Fatal(err)
		}
		c.Start(id)
		time.Sleep(time.Minute)
		for _, node := range []*raft.Node{leader, c.Nodes[id]} {
			if c.expectHealth(node, raft.ErrForeignCluster); errors.Is(node.Health(), raft.ErrIdentity) {
				c.Errorf("the warning is a fault: %v", node.Health())
			}
		}
		if err := leader.RemoveServer(c.Context(), id); err != nil {
			c.Fatal(err)
		}
		time.Sleep(13 * time.Second)
		c.expectHealth(leader, nil)
		c.expectHealth(c.Nodes[id], nil)
	})
}

func TestLostReadIndexRequestIsRepeatedWithBackoff(t *testing.T) {
	routed(t, 3, func(c *cluster, leader *raft.Node) {
		id := c.other(leader)
		var losses, sent atomic.Int32
		c.Network.Filter(func(from, _ uint64, _ []byte) bool { return from != id || sent.Add(1) > losses.Load() })
		losses.Store(1)
		if err := c.Nodes[id].Read(c.within(2 * time.Millisecond)); err != nil {
			c.Errorf("after one loss: %v", err)
		}
		losses.Store(1 << 30)
		if err := c.Nodes[id].Read(c.within(time.Second)); err == nil || sent.Load() > 20 {
			c.Errorf("%d requests in a second: %v", sent.Load(), err)
		}
	})
}

func TestBackupWithoutALinkToTheLeaderEndsWithItsContext(t *testing.T) {
	filed(t, func(c *cluster, _ func(uint64) string) {
		c.StartAll()
		c.propose("a")
		id := c.other(c.Leader())
		c.Network.Filter(func(from, _ uint64, _ []byte) bool { return from != id })
		_, err := c.Nodes[id].Backup(c.within(10*time.Second), io.Discard)
		if !errors.Is(err, context.DeadlineExceeded) || !strings.Contains(err.Error(), "the leader is unreachable") {
			c.Errorf("Backup returns %v", err)
		}
	})
}

// With many groups in a process, wakeups are most of the idle CPU time. So health checks take the
// place of heartbeats, whenever the servers were started.
func TestIdleClusterSendsOncePerHeartbeatInterval(t *testing.T) {
	const heartbeat = 100 * time.Millisecond
	routed(t, 3, func(c *cluster, leader *raft.Node) {
		id := c.other(leader)
		c.Crash(id)
		time.Sleep(1234 * time.Millisecond)
		c.Start(id)
		time.Sleep(detection)
		var mu sync.Mutex
		var last time.Time
		checks := 0
		c.Network.Filter(func(from, _ uint64, _ []byte) bool {
			mu.Lock()
			defer mu.Unlock()
			if gap := time.Since(last); gap > 0 && gap < heartbeat*3/4 {
				c.Errorf("server %d sends a request %v after the previous one", from, gap)
			}
			if last = time.Now(); from == id {
				checks++
			}
			return true
		})
		time.Sleep(5 * detection)
		mu.Lock()
		defer mu.Unlock()
		if checks < 20 || checks > 22 {
			c.Errorf("a follower sent %d requests in 20 election timeouts", checks)
		}
	})
}
