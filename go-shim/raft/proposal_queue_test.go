//go:build go1.25

package raft

import (
	"bytes"
	"context"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"pontoon.dev/go-shim/internal/forward"
)

func TestCallerMayChangeAQueuedCommandAfterItsContextEnds(t *testing.T) {
	onFake(t, func(n *Node, machine *fake, h *host) {
		var proposed, applied [][]byte
		resume := make(chan struct{})
		h.apply = func(entry Entry) any {
			<-resume
			applied = append(applied, entry.Command)
			return nil
		}
		applyGroup(n, machine) // the batching window stays open
		for i, length := range []int{1, longCommand - 1, longCommand, longCommand, 2, 3 * longCommand} {
			command := bytes.Repeat([]byte{byte(i + 1)}, length)
			proposed = append(proposed, bytes.Clone(command))
			ctx, cancel := context.WithCancel(machine.Context())
			go func() {
				defer clear(command)
				if i%2 == 0 {
					n.Propose(ctx, command)
				} else {
					n.ProposeAll(ctx, [][]byte{command})
				}
			}()
			synctest.Wait()
			cancel()
			synctest.Wait()
		}
		close(resume)
		synctest.Wait()
		if !slices.EqualFunc(applied[3:], proposed, bytes.Equal) {
			t.Errorf("the applied commands begin with %.2x, want %.2x", applied[3:], proposed)
		}
	})
}

func TestForwarderWaitsForTheCallsThatAreBeingApplied(t *testing.T) {
	for _, test := range []struct {
		delivered       uint64
		applyTime, want time.Duration
	}{
		{0, time.Millisecond, 0},
		{2, time.Millisecond, 2 * time.Millisecond},
		{3, time.Second, windowMax},
	} {
		synctest.Test(t, func(t *testing.T) {
			n := &Node{replica: &replica{}}
			f, began := &n.replica.forwarding, time.Now()
			f.resumed = make(chan struct{}, 1)
			for range 3 {
				go n.awaitForwarded(context.Background(), f.calls.Add(nil))
			}
			batch, _ := f.calls.Take(forward.Message{Term: 1})
			f.calls.Place(batch, []uint64{1, 2, 3}, nil)
			waited := make(chan time.Duration)
			go func() {
				f.awaitWindow(test.delivered)
				waited <- time.Since(began)
			}()
			for index := range uint64(3) {
				time.Sleep(test.applyTime)
				f.calls.Applied(index+1, 1, true, nil, nil)
			}
			if got := <-waited; got != test.want {
				t.Errorf("%+v: the forwarder waited for %v", test, got)
			}
		})
	}
}
