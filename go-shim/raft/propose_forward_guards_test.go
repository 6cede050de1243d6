package raft_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"pontoon.dev/go-shim/internal/forward"
	"pontoon.dev/go-shim/raft"
	"pontoon.dev/go-shim/raft/rafttest"
)

// capture records the requests of one kind while f runs, and returns the last one.
func (c *ledgers) capture(kind forward.Kind, f func()) forward.Message {
	var last atomic.Pointer[forward.Message]
	c.onForward(kind, func(request []byte, done replyFunc, send func(replyFunc)) {
		m, _ := forward.Decode(slices.Clone(request))
		last.Store(&m)
		send(done)
	})
	f()
	c.onForward(0, nil)
	return *last.Load()
}

// ask gives a request to a server, and waits until whatever it caused is applied.
func (c *ledgers) ask(id uint64, request forward.Message) (forward.Message, error) {
	encoded, err := c.Nodes[id].Handle(request.Encode())
	reply, _ := forward.Decode(encoded)
	time.Sleep(time.Second)
	return reply, err
}

func TestLeaderRejectsForwardedCommandsThatAreNotMeantForIt(t *testing.T) {
	runLedgers(t, 3, nil, func(c *ledgers) {
		leader, follower := c.roles()
		valid := c.capture(forward.Commands, func() { c.write(follower, 3) })
		for name, edit := range map[string]func(m *forward.Message){
			"earlier term":    func(m *forward.Message) { m.Term-- },
			"later term":      func(m *forward.Message) { m.Term++ },
			"not a member":    func(m *forward.Message) { m.From = 9 },
			"another cluster": func(m *forward.Message) { m.Cluster++ },
			"unknown session": func(m *forward.Message) { m.Session += 100 },
		} {
			valid.Sequence += forward.Lanes
			request := valid
			edit(&request)
			if reply, err := c.ask(leader, request); err == nil && (reply.Status == forward.OK || len(reply.Indexes) > 0) {
				c.Errorf("%s: %+v", name, reply)
			}
		}
		valid.Sequence += forward.Lanes
		if reply, err := c.ask(leader, valid); err != nil || len(reply.Indexes) != 1 {
			c.Fatalf("a valid request: %+v, %v", reply, err)
		}
		valid.Sequence -= forward.Lanes
		if reply, _ := c.ask(leader, valid); reply.Status != forward.Unknown {
			c.Errorf("an earlier batch gets the receipt of a later one: %+v", reply)
		}
		c.written = append(c.written, string(valid.Commands[0]))
		c.agree()
	})
}

// The sender has learned that the command's term is over, and has sent the command again.
func TestForwardedCommandOfAnEarlierTermIsNotAppliedTwice(t *testing.T) {
	runLedgers(t, 3, nil, func(c *ledgers) {
		leader, follower := c.roles()
		c.write(follower, 1)
		late := make(chan func(replyFunc), 100)
		c.onForward(forward.Commands, func(_ []byte, _ replyFunc, send func(replyFunc)) { late <- send })
		wait := c.start(context.Background(), follower, "x")
		deliver := <-late
		c.onForward(forward.Commands, func([]byte, replyFunc, func(replyFunc)) {})
		c.must(c.Nodes[leader].TransferLeadership(context.Background(), follower))
		_, err := wait()
		c.must(err)
		c.must(c.Nodes[follower].TransferLeadership(context.Background(), leader))
		time.Sleep(time.Second)
		deliver(func([]byte, error) {})
		time.Sleep(time.Second)
		c.written = append(c.written, "x")
		c.agree()
	})
}

func TestForwardedCommandDoesNotGetTheResultOfAnotherTerm(t *testing.T) {
	runLedgers(t, 3, nil, func(c *ledgers) {
		leader, follower := c.roles()
		c.write(follower, 1)
		time.Sleep(time.Second)
		c.Network.Filter(func(from, _ uint64, _ []byte) bool { return from != leader }) // only receipts leave the leader
		wait := c.start(context.Background(), follower, "x")
		time.Sleep(20 * time.Millisecond)
		c.Crash(leader)
		if result, err := wait(); err != nil || result.Value != 2 { // the next leader's no-op has its index
			c.Errorf("%+v, %v", result, err)
		}
	})
}

func TestJoinRequestHasOneEffectOnItsSenderOnly(t *testing.T) {
	runLedgers(t, 1, nil, func(c *ledgers) {
		c.Stores[2] = &rafttest.Storage{}
		c.Start(2)
		self := voter(2)
		self.Learner, self.Data = true, "first"
		late := c.capture(forward.Join, func() { c.must(c.Nodes[2].Join(context.Background(), self, voter(1))) })
		c.must(c.Nodes[1].SetMemberData(context.Background(), 2, "second"))
		time.Sleep(time.Minute)
		before, _ := c.Nodes[1].Members()
		unissued, forAnother := late, late
		unissued.Session += 100
		forAnother.Session = c.capture(forward.Commands, func() { c.write(2, 1) }).Session
		forAnother.Member.ID, forAnother.Member.Address = 3, rafttest.Address(3)
		for i, request := range []forward.Message{late, unissued, forAnother} {
			if reply, err := c.ask(1, request); err != nil || reply.Status == forward.Pending || reply.Status == forward.OK {
				c.Errorf("request %d: %+v, %v", i, reply, err)
			}
		}
		if after, _ := c.Nodes[1].Members(); !slices.Equal(before, after) {
			c.Errorf("the members were %v, and are %v", before, after)
		}
	})
}

func TestManyForwardedCommandsCrossAVerySlowLinkOnce(t *testing.T) {
	runLedgers(t, 3, func(config *raft.Config) { config.SnapshotBytes = 0 }, func(c *ledgers) {
		leader, follower := c.roles()
		c.Network.SetLink(follower, leader, rafttest.Link{Delay: 20 * time.Millisecond, BytesPerSecond: 30 << 10})
		var sent atomic.Int64
		c.onForward(forward.Commands, func(request []byte, done replyFunc, send func(replyFunc)) {
			sent.Add(int64(len(request)))
			send(done)
		})
		const count, size = 40, 30 << 10
		var calls []func() (raft.Result, error)
		for i := range count {
			calls = append(calls, c.start(context.Background(), follower, fmt.Sprint(i, strings.Repeat("x", size))))
		}
		for _, wait := range calls {
			_, err := wait()
			c.must(err)
		}
		if sent.Load() > count*(size+100) {
			c.Errorf("%d bytes were sent for %d", sent.Load(), count*size)
		}
	})
}

func TestLargeForwardedCommandIsRepeatedAfterASilentLoss(t *testing.T) {
	runLedgers(t, 3, func(config *raft.Config) { config.SnapshotBytes = 0 }, func(c *ledgers) {
		_, follower := c.roles()
		var copies atomic.Int32
		c.onForward(forward.Commands, func(_ []byte, done replyFunc, send func(replyFunc)) {
			if copies.Add(1) > 1 {
				send(done)
			}
		})
		began := time.Now()
		_, err := c.start(context.Background(), follower, strings.Repeat("x", 1<<20))()
		if took := time.Since(began); err != nil || copies.Load() != 2 || took > time.Second {
			c.Errorf("%v after %v and %d copies", err, took, copies.Load())
		}
	})
}

func TestSettingTheSameDataReachesAServerThatLacksIt(t *testing.T) {
	for name, set := range map[string]func(n *raft.Node, m raft.Member) error{
		"SetMemberData": func(n *raft.Node, m raft.Member) error { return n.SetMemberData(context.Background(), m.ID, m.Data) },
		"AddServer":     func(n *raft.Node, m raft.Member) error { return n.AddServer(context.Background(), m) },
	} {
		rafttest.Run(t, 3, func(servers *rafttest.Cluster) {
			c := &ledgers{Cluster: servers, fsms: map[uint64]*ledger{}, dirs: map[uint64]string{}}
			c.New = c.newNode
			first := voter(1)
			c.must(raft.Bootstrap(c.Stores[3], first, voter(2), voter(3)))
			first.Data = "clients"
			c.must(errors.Join(raft.Bootstrap(c.Stores[1], first, voter(2), voter(3)), raft.Bootstrap(c.Stores[2], first, voter(2), voter(3))))
			c.Start(1)
			c.Start(2)
			leader := c.Leader()
			c.Start(3)
			time.Sleep(10 * time.Second)
			c.must(set(leader, first))
			time.Sleep(time.Second)
			if members, _ := c.Nodes[3].Members(); members[0] != first {
				c.Errorf("%s: server 3 has %+v", name, members[0])
			}
		})
	}
}

// Servers 2 and 3 are a cluster of their own.
func TestMemberOfAnotherClusterSendsNoJoinRequest(t *testing.T) {
	runLedgers(t, 1, nil, func(c *ledgers) {
		for _, id := range []uint64{2, 3} {
			c.Stores[id] = &rafttest.Storage{}
			c.must(raft.Bootstrap(c.Stores[id], voter(2), voter(3)))
			c.Start(id)
		}
		c.Until("the other cluster's ID", func() bool { return c.Nodes[2].Identity().Cluster != 0 && c.Nodes[2].Health() == nil })
		var requests atomic.Int32
		c.onForward(forward.Join, func(_ []byte, done replyFunc, send func(replyFunc)) {
			requests.Add(1)
			send(done)
		})
		ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
		defer cancel()
		if err := c.Nodes[2].Join(ctx, voter(2), voter(1)); !errors.Is(err, raft.ErrIdentity) || requests.Load() > 0 {
			c.Errorf("Join returns %v after %d requests", err, requests.Load())
		}
	})
}
