package raft_test

import (
	"cmp"
	"context"
	"errors"
	"io"
	"reflect"
	"testing"
	"testing/synctest"
	"time"

	"pontoon.dev/go-shim/raft"
	"pontoon.dev/go-shim/raft/rafttest"
)

func second[T any](_ T, err error) error { return err }

// callsWithContext has a call of each method of Node that takes a context. Each would succeed with a live one, on a
// cluster in which server 4 waits to be added.
var callsWithContext = map[string]func(ctx context.Context, c *userCluster, follower uint64) error{
	"Propose": func(ctx context.Context, c *userCluster, _ uint64) error { return second(c.follower.Propose(ctx, nil)) },
	"ProposeAll": func(ctx context.Context, c *userCluster, _ uint64) error {
		_, errs := c.leader.ProposeAll(ctx, [][]byte{nil, nil})
		return cmp.Or(errs...)
	},
	"Read":         func(ctx context.Context, c *userCluster, _ uint64) error { return c.follower.Read(ctx) },
	"TakeSnapshot": func(ctx context.Context, c *userCluster, _ uint64) error { return second(c.leader.TakeSnapshot(ctx)) },
	"Rescue": func(ctx context.Context, c *userCluster, _ uint64) error {
		return second(c.leader.Rescue(ctx, io.Discard))
	},
	"Backup": func(ctx context.Context, c *userCluster, _ uint64) error {
		return second(c.leader.Backup(ctx, io.Discard))
	},
	"TransferLeadership": func(ctx context.Context, c *userCluster, id uint64) error {
		return c.leader.TransferLeadership(ctx, id)
	},
	"AddServer": func(ctx context.Context, c *userCluster, _ uint64) error { return c.leader.AddServer(ctx, voter(4)) },
	"AddJoiningServer": func(ctx context.Context, c *userCluster, _ uint64) error {
		return c.leader.AddJoiningServer(ctx, voter(4))
	},
	"ReplaceServer": func(ctx context.Context, c *userCluster, id uint64) error {
		return c.leader.ReplaceServer(ctx, id, voter(4))
	},
	"RemoveServer":      func(ctx context.Context, c *userCluster, id uint64) error { return c.leader.RemoveServer(ctx, id) },
	"ForceRemoveServer": func(ctx context.Context, c *userCluster, id uint64) error { return c.leader.ForceRemoveServer(ctx, id) },
	"DemoteServer":      func(ctx context.Context, c *userCluster, id uint64) error { return c.leader.DemoteServer(ctx, id) },
	"SetMemberData": func(ctx context.Context, c *userCluster, id uint64) error {
		return c.leader.SetMemberData(ctx, id, "data")
	},
	"Join": func(ctx context.Context, c *userCluster, id uint64) error {
		return c.Nodes[4].Join(ctx, voter(4), voter(id))
	},
}

// activity is all that the servers have done which a call could cause.
type activity struct {
	states         [4]raft.State
	transportCalls [4]int32
}

func (c *userCluster) activity() (a activity) {
	synctest.Wait()
	for id, node := range c.Nodes {
		a.states[id-1], a.transportCalls[id-1] = node.State(), c.code[id].transportCalls.Load()
	}
	return a
}

func endedContext() context.Context {
	ctx, cancel := context.WithCancel(context.Background())
	cancel()
	return ctx
}

func TestCallWithAnEndedContextHasNoEffect(t *testing.T) {
	for name, call := range callsWithContext {
		t.Run(name, func(t *testing.T) {
			runUserCode(t, false, func(c *userCluster) {
				c.Start(4)
				before, follower := c.activity(), c.follower.State().ID
				if err := call(endedContext(), c, follower); !errors.Is(err, context.Canceled) {
					c.Errorf("it returns %v", err)
				}
				if after := c.activity(); after != before {
					c.Errorf("before: %+v\nafter:  %+v", before, after)
				}
				time.Sleep(5 * time.Second)
				if later := c.activity(); later.states != before.states {
					c.Errorf("before: %+v\nlater:  %+v", before.states, later.states)
				}
				if err := call(c.Context(), c, follower); err != nil {
					c.Errorf("with a live context it returns %v", err)
				}
			})
		})
	}
}

func TestEndedContextStillAllowsObservingAndStopping(t *testing.T) {
	runUserCode(t, false, func(c *userCluster) {
		applied := c.leader.State().AppliedIndex
		now, later := c.leader.WaitApplied(endedContext(), applied), c.leader.WaitApplied(endedContext(), applied+1)
		if now != nil || later == nil {
			c.Errorf("WaitApplied returns %v for an applied index, and %v for the next", now, later)
		}
		events := 0
		for range c.leader.Subscribe(endedContext()) {
			events++
		}
		if events != 2 {
			c.Errorf("Subscribe delivers %d events", events)
		}
		if err := c.leader.Shutdown(endedContext()); !errors.Is(err, context.Canceled) || c.leader.Health() != raft.ErrClosed {
			c.Errorf("Shutdown returns %v, and Health %v", err, c.leader.Health())
		}
	})
}

func TestSimulatedFetchRejectsAnEndedContext(t *testing.T) {
	if _, err := rafttest.NewNetwork(1).Endpoint(1).FetchSnapshot(endedContext(), 2, "name", 0); !errors.Is(err, context.Canceled) {
		t.Errorf("FetchSnapshot returns %v", err)
	}
}

func TestEveryMethodWithAContextIsTestedWithAnEndedOne(t *testing.T) {
	node := reflect.TypeFor[*raft.Node]()
	for method := range node.Methods() {
		takesContext := method.Type.NumIn() > 1 && method.Type.In(1) == reflect.TypeFor[context.Context]()
		isTestedApart := method.Name == "WaitApplied" || method.Name == "Subscribe" || method.Name == "Shutdown"
		if takesContext && !isTestedApart && callsWithContext[method.Name] == nil {
			t.Errorf("add %s to callsWithContext", method.Name)
		}
	}
}
