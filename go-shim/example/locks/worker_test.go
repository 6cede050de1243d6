package main

import (
	"context"
	"errors"
	"slices"
	"testing"
	"time"

	"pontoon.dev/go-shim/raft"
)

// docs/service.md shows this function.
func runWorker(ctx context.Context, node *raft.Node, changed <-chan struct{}, doPendingJobs func()) error {
	if err := node.Read(ctx); err != nil {
		return err
	}
	for {
		doPendingJobs() // it reads the FSM, and proposes a command for each job that it has finished
		select {
		case <-changed:
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}

// A held lock stands for a pending job. The follower restarts from a snapshot in which a finished job is still pending.
func TestWorkerSeesNoStateFromBeforeTheReplay(t *testing.T) {
	runService(t, func(s service) {
		leader := s.Leader().State().ID
		follower := leader%3 + 1
		s.must(follower, api.acquire, "owner=finished&ttl=1s")
		if _, err := s.Nodes[follower].TakeSnapshot(s.Context()); err != nil {
			s.Fatal(err)
		}
		s.Network.Isolate(follower, true)
		time.Sleep(time.Second)
		s.must(leader, api.acquire, "owner=pending&ttl=1h")
		s.Start(follower)
		time.Sleep(time.Second)
		node, fsm := s.Nodes[follower], s.fsms[follower]
		if owner := fsm.get("door").Owner; owner != "finished" {
			s.Fatalf("the restarted follower has the owner %q", owner)
		}

		ctx, cancel := context.WithTimeout(s.Context(), time.Minute)
		defer cancel()
		time.AfterFunc(10*time.Second, func() { s.Network.Isolate(follower, false) })
		changed := make(chan struct{}, 1)
		changed <- struct{}{}
		var seen []string
		err := runWorker(ctx, node, changed, func() { seen = append(seen, fsm.get("door").Owner) })
		if want := []string{"pending", "pending"}; !errors.Is(err, context.DeadlineExceeded) || !slices.Equal(seen, want) {
			s.Errorf("the worker saw %q and ended with %v, want %q", seen, err, want)
		}
	})
}
