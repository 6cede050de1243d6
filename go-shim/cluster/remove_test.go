//go:build go1.25

package cluster_test

import (
	"context"
	"errors"
	"strings"
	"sync"
	"testing"
	"time"

	"pontoon.dev/go-shim/raft"
)

func TestConcurrentRemovesEachGetTheResult(t *testing.T) {
	for _, caller := range hosts("ab") {
		for _, target := range hosts("abc") {
			run(t, "abc", func(s *site) {
				s.create("abc")
				began := time.Now()
				var calls sync.WaitGroup
				for range 3 {
					calls.Go(func() {
						err := s.servers[caller].Remove(s.ctx(), address(target))
						if err != nil || time.Since(began) > time.Second {
							s.Errorf("%s removes %s: %v after %v", caller, target, err, time.Since(began))
						}
					})
				}
				calls.Wait()
				s.crash(target)
				s.settle(strings.ReplaceAll("abc", target, ""))
			})
		}
	}
}

func TestRemoveOutlastsAnotherCallersContext(t *testing.T) {
	for _, caller := range hosts("ab") {
		run(t, "abc", func(s *site) {
			s.create("abc")
			for _, l := range s.lists {
				l.delay.Store(int64(10 * time.Second))
			}
			defer s.keepWriting("a")()
			time.Sleep(1500 * time.Millisecond)
			short, cancel := context.WithTimeout(s.Context(), 15*time.Second)
			defer cancel()
			impatient := make(chan error, 1)
			go func() { impatient <- s.servers[caller].Remove(short, address("c")) }()
			s.must(s.servers[caller].Remove(s.Context(), address("c")))
			if err := <-impatient; !errors.Is(err, context.DeadlineExceeded) {
				s.Errorf("the caller that gave up on %s got %v", caller, err)
			}
		})
	}
}

// The caller may switch the server off, which would cost an election timeout while it leads.
func TestRemoveSucceedsOnlyWhenTheRemovedLeaderHasSteppedDown(t *testing.T) {
	run(t, "abc", func(s *site) {
		s.create("abc")
		leader, ctx := s.servers["a"], s.ctx()
		var calls sync.WaitGroup
		for ; s.voters("a") == "abc" && ctx.Err() == nil; time.Sleep(500 * time.Microsecond) {
			calls.Go(func() {
				if leader.Remove(ctx, address("a")) == nil && leader.State().Role == raft.Leader {
					s.Error("Remove has returned while the server leads")
				}
			})
		}
		s.down.Store("a", true) // it keeps leading, because it gets no replies
		calls.Wait()
	})
}
