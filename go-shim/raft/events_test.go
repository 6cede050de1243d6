package raft_test

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"pontoon.dev/go-shim/raft"
	"pontoon.dev/go-shim/raft/rafttest"
)

// unreadEvents returns the events that a subscription holds.
func unreadEvents(events <-chan raft.Event) (all []raft.Event) {
	synctest.Wait()
	for len(events) > 0 {
		all = append(all, <-events)
	}
	return all
}

func TestSubscribeReportsLeadership(t *testing.T) {
	run(t, 3, func(c *cluster) {
		old := c.Leader()
		id, term := c.id(old), old.State().Term
		events := old.Subscribe(c.Context())
		c.Network.Isolate(id, true)
		next := c.Leader(id).State()
		time.Sleep(5 * time.Second)
		c.Network.Isolate(id, false)
		time.Sleep(5 * time.Second)
		members := []raft.Member{{ID: 1}, {ID: 2}, {ID: 3}}
		want := []raft.Event{
			{Kind: raft.LeaderChanged, Term: term, HasLeader: true, IsLeader: true, Leader: id, Members: members},
			{Kind: raft.MembersChanged, Term: term, HasLeader: true, IsLeader: true, Leader: id, Members: members},
			{Kind: raft.LeaderChanged, Term: term, Members: members},
			{Kind: raft.LeaderChanged, Term: next.Term, HasLeader: true, Leader: next.ID, Members: members},
		}
		if got := unreadEvents(events); fmt.Sprint(got) != fmt.Sprint(want) {
			t.Errorf("got  %+v\nwant %+v", got, want)
		}
		for _, line := range []string{
			fmt.Sprintf(`became leader" id=%d term=%d`, id, term),
			fmt.Sprintf(`no leader is known" id=%d`, id),
			fmt.Sprintf(`following a new leader" id=%d term=%d leader=%d`, id, next.Term, next.ID),
		} {
			if !strings.Contains(c.logs.String(), line) {
				t.Errorf("the log lacks %s:\n%s", line, c.logs.String())
			}
		}
	})
}

func TestSubscribeReportsMembersAndDropsTheOldestEvents(t *testing.T) {
	rafttest.Run(t, 1, func(c *rafttest.Cluster) {
		c.New = func(config raft.Config) (*raft.Node, error) {
			config.Voters = nil
			return raft.New(config, &journal{}, c.Stores[1], c.Network.Endpoint(1))
		}
		if err := raft.Bootstrap(c.Stores[1], member(1)); err != nil {
			c.Fatal(err)
		}
		c.StartAll()
		leader := c.Leader()
		events := leader.Subscribe(c.Context())
		learner := func(i int) raft.Member { return raft.Member{ID: 2, Address: fmt.Sprint("address", i), Learner: true} }
		for i := range 100 {
			if err := leader.AddServer(c.Context(), learner(i)); err != nil {
				c.Fatal(err)
			}
		}
		got := unreadEvents(events)
		if len(got) != 64 || !strings.Contains(c.Logs(), "address99") {
			c.Fatalf("%d events, and the log is:\n%s", len(got), c.Logs())
		}
		for i, event := range got {
			if event.Kind != raft.MembersChanged || !slices.Equal(event.Members, []raft.Member{member(1), learner(36 + i)}) {
				c.Errorf("event %d is %+v", i, event)
			}
		}
		err := leader.RemoveServer(c.Context(), 2)
		if got := unreadEvents(events); err != nil || len(got) != 1 || len(got[0].Members) != 1 {
			c.Errorf("after a removal: %+v, %v", got, err)
		}
	})
}

func TestSubscriptionEndsWithItsContextOrItsNode(t *testing.T) {
	run(t, 1, func(c *cluster) {
		node := c.Leader()
		check := func(when string, events <-chan raft.Event, want int) {
			count := 0
			for range events { // the bubble reports a deadlock if the channel stays open
				count++
			}
			if count != want {
				t.Errorf("%s: %d events, want %d", when, count, want)
			}
		}
		ctx, cancel := context.WithCancel(c.Context())
		canceled, other := node.Subscribe(ctx), node.Subscribe(c.Context())
		cancel()
		check("canceled", canceled, 2)
		node.Close()
		check("closed", other, 2)
		check("subscribed after Close", node.Subscribe(c.Context()), 0)
	})
}
