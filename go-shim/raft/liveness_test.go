package raft_test

import (
	"context"
	"errors"
	"log/slog"
	"os"
	"regexp"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"pontoon.dev/go-shim/raft"
	"pontoon.dev/go-shim/raft/rafttest"
)

// withHungLeader calls f with a leader whose next Save hangs until f returns, with and without Config.VolatileFSM.
func withHungLeader(t *testing.T, f func(c *rafttest.Cluster, leader *raft.Node, isVolatile bool)) {
	for _, isVolatile := range []bool{false, true} {
		withHungLeaderOfKind(t, isVolatile, func(c *rafttest.Cluster, leader *raft.Node) { f(c, leader, isVolatile) })
	}
}

func withHungLeaderOfKind(t *testing.T, isVolatile bool, f func(c *rafttest.Cluster, leader *raft.Node)) {
	rafttest.Run(t, 3, func(c *rafttest.Cluster) {
		disks := map[uint64]*disk{}
		c.New = func(config raft.Config) (*raft.Node, error) {
			config.VolatileFSM = isVolatile
			disks[config.ID] = &disk{c.Stores[config.ID], make(chan struct{}, 1)}
			disks[config.ID].token <- struct{}{}
			return raft.New(config, &journal{}, disks[config.ID], c.Network.Endpoint(config.ID))
		}
		c.StartAll()
		leader := c.Leader()
		time.Sleep(time.Second)
		synctest.Wait()
		hung := disks[leader.State().ID]
		token := <-hung.token
		defer func() { hung.token <- token }()
		f(c, leader)
	})
}

func proposeWithin(node *raft.Node, timeout time.Duration) error {
	ctx, cancel := context.WithTimeout(context.Background(), timeout)
	defer cancel()
	_, err := node.Propose(ctx, []byte("x"))
	return err
}

func TestProposeRedirectsWhileTheDiskHangs(t *testing.T) {
	withHungLeader(t, func(c *rafttest.Cluster, old *raft.Node, isVolatile bool) {
		if isVolatile {
			if err := proposeWithin(old, time.Minute); err != nil {
				c.Errorf("the proposal whose write hangs, and which the followers store: %v", err)
			}
			time.Sleep(time.Second)
		}
		if err := proposeWithin(old, time.Minute); !errors.Is(err, raft.ErrLeadershipLost) {
			c.Errorf("a proposal that the leader cannot apply before it falls silent: %v", err)
		}
		next := c.Leader(old.State().ID)
		for _, wait := range []time.Duration{time.Second, time.Minute} { // the latter with a full request queue
			time.Sleep(wait)
			hint := new(raft.NotLeaderError)
			if err := proposeWithin(old, time.Millisecond); !errors.As(err, &hint) || hint.Leader != next.State().ID {
				c.Errorf("after %v: %v, want a redirect", wait, err)
			}
		}
	})
}

func TestIsolatedLeaderStepsDownWhileTheDiskHangs(t *testing.T) {
	withHungLeader(t, func(c *rafttest.Cluster, old *raft.Node, _ bool) {
		c.Network.Isolate(old.State().ID, true)
		if err := proposeWithin(old, 10*time.Second); !errors.Is(err, raft.ErrLeadershipLost) || old.State().Role == raft.Leader {
			c.Errorf("Propose returns %v, and the role is %v", err, old.State().Role)
		}
	})
}

func TestLeaderReplicatesAndAcceptsCommandsDuringASave(t *testing.T) {
	withHungLeaderOfKind(t, true, func(c *rafttest.Cluster, leader *raft.Node) {
		for range 3 {
			index, _, _ := leader.Start([]byte("command"))
			time.Sleep(20 * time.Millisecond)
			synctest.Wait()
			if stats := leader.Stats(); stats.Saving == 0 || stats.CommitIndex != index || stats.AppliedIndex != index {
				c.Errorf("want index %d committed by the followers alone: %+v", index, stats)
			}
		}
	})
}

func TestLeaderWithAHungDiskIsReplacedWhileCommandsArrive(t *testing.T) {
	withHungLeader(t, func(c *rafttest.Cluster, old *raft.Node, _ bool) {
		term := old.State().Term
		for range 1000 {
			old.Start([]byte("command"))
			time.Sleep(10 * time.Millisecond)
		}
		if state := old.State(); state.Role == raft.Leader || state.Term == term {
			c.Errorf("after 10 s the server is %v in term %d, and it led term %d", state.Role, state.Term, term)
		}
	})
}

// hookedAddresser is a transport that calls a function for each SetAddress.
type hookedAddresser struct {
	raft.Transport
	hook func(id uint64, address string)
}

func (h hookedAddresser) SetAddress(id uint64, address string) { h.hook(id, address) }

func TestSetAddressMayCallTheNode(t *testing.T) {
	rafttest.Run(t, 1, func(c *rafttest.Cluster) {
		var node atomic.Pointer[raft.Node]
		var addresses sync.Map
		transport := hookedAddresser{c.Network.Endpoint(1), func(id uint64, address string) {
			n := node.Load()
			n.State()
			n.Stats()
			n.Identity()
			if _, err := n.Members(); errors.Join(err, n.Health(), n.Err()) == nil {
				addresses.Store(id, address)
			}
		}}
		c.New = func(config raft.Config) (*raft.Node, error) {
			config.Voters = nil
			return raft.New(config, &journal{}, c.Stores[1], transport)
		}
		if err := raft.Bootstrap(c.Stores[1], member(1)); err != nil {
			c.Fatal(err)
		}
		c.StartAll()
		node.Store(c.Nodes[1])
		err := c.Leader().AddServer(c.Context(), raft.Member{ID: 2, Address: "there", Learner: true})
		if address, _ := addresses.Load(uint64(2)); err != nil || address != "there" {
			c.Errorf("the transport has the address %q: %v", address, err)
		}
	})
}

// blockedWriter is a log destination that accepts nothing until it is closed.
type blockedWriter struct {
	open chan struct{}
	logBuffer
}

func (w *blockedWriter) Write(b []byte) (int, error) {
	<-w.open
	return w.logBuffer.Write(b)
}

func TestBlockedLoggerDoesNotStallTheNode(t *testing.T) {
	rafttest.Run(t, 1, func(c *rafttest.Cluster) {
		log := &blockedWriter{open: make(chan struct{})}
		c.New = func(config raft.Config) (*raft.Node, error) {
			config.Logger = slog.New(slog.NewTextHandler(log, nil))
			return raft.New(config, &journal{}, c.Stores[1], c.Network.Endpoint(1))
		}
		c.StartAll()
		if err := proposeWithin(c.Leader(), time.Second); err != nil {
			c.Error(err)
		}
		close(log.open)
		if c.Nodes[1].Close(); !strings.Contains(log.String(), "became leader") {
			c.Errorf("after Close the log is %q", log.String())
		}
	})
}

// The test takes the list of methods from the documentation of FSM.
func TestFSMMayCallTheDocumentedMethods(t *testing.T) {
	source, _ := os.ReadFile("fsm.go")
	list := regexp.MustCompile(`(?s)may call these methods of its node:(.*?)\.`).FindSubmatch(source)
	if list == nil {
		t.Fatal("the documentation of FSM does not list the methods that it may call")
	}
	calls := map[string]func(n *raft.Node){
		"Done":         func(n *raft.Node) { n.Done() },
		"Err":          func(n *raft.Node) { n.Err() },
		"Health":       func(n *raft.Node) { n.Health() },
		"Identity":     func(n *raft.Node) { n.Identity() },
		"Members":      func(n *raft.Node) { n.Members() },
		"OpenSnapshot": func(n *raft.Node) { n.OpenSnapshot("none", 0) },
		"Snapshot":     func(n *raft.Node) { n.Snapshot(n.State().AppliedIndex, nil) },
		"Start":        func(n *raft.Node) { n.Start(nil) },
		"State":        func(n *raft.Node) { n.State() },
		"Stats":        func(n *raft.Node) { n.Stats() },
		"Stop":         func(n *raft.Node) { n.Stop() },
		"Subscribe":    func(n *raft.Node) { <-n.Subscribe(context.Background()) },
		"TransferLeadership": func(n *raft.Node) {
			n.TransferLeadership(context.Background(), n.State().ID%3+1)
		},
	}
	for _, name := range regexp.MustCompile(`\w+`).FindAllString(string(list[1]), -1) {
		call := calls[name]
		if call == nil {
			t.Fatalf("the FSM may call %s, and this test does not", name)
		}
		var returned atomic.Int32
		runWith(t, 3, func(node *raft.Node, _ *journal, entry raft.Entry) {
			if string(entry.Command) == name {
				call(node)
				returned.Add(1)
			}
		}, func(c *cluster) {
			leader := c.Leader()
			time.Sleep(time.Second)
			leader.Start([]byte(name))
			c.Until(name+" returns", func() bool { return returned.Load() > 0 })
		})
	}
}

func TestForbiddenCallOfTheFSMShowsInHealthAndEndsWithItsContext(t *testing.T) {
	result := make(chan error, 1)
	runWith(t, 1, func(node *raft.Node, j *journal, _ raft.Entry) {
		if j.String() == "first" {
			result <- proposeWithin(node, 30*time.Second)
		}
	}, func(c *cluster) {
		c.Leader().Start([]byte("first"))
		c.Until("the stall is reported", func() bool { return errors.Is(c.Leader().Health(), raft.ErrApplyStalled) })
		c.agree("first x")
	})
	if err := <-result; !errors.Is(err, context.DeadlineExceeded) {
		t.Errorf("Propose in Apply: %v", err)
	}
}
