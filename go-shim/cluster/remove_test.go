package cluster_test

import (
	"context"
	"errors"
	"fmt"
	"regexp"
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

func TestRemovedLeaderIsNeverToldToWait(t *testing.T) {
	run(t, "abc", func(s *site) {
		s.create("abc")
		s.must(s.servers["a"].Remove(s.ctx(), address("a")))
		for range 100 {
			if health := fmt.Sprint(s.servers["a"].Health()); !strings.Contains(health, "was removed") || strings.Contains(health, "joining") {
				s.Fatal(health)
			}
			time.Sleep(50 * time.Millisecond)
		}
	})
}

func TestRemovalThatAWaitingServerNamesCanBeRepeated(t *testing.T) {
	run(t, "abc", func(s *site) {
		s.create("abc")
		s.crash("c")
		s.wipe("c")
		s.start("c")
		s.expectWaiting("c", address("c"))
		named := regexp.MustCompile(`RAFT REMOVE (\d+)`).FindStringSubmatch(s.servers["c"].Health().Error())[1]
		for _, caller := range hosts("babc") {
			s.must(s.servers[caller].Remove(s.ctx(), named))
			s.settle("abc")
		}
	})
}

func TestRemoveTakesAnyMembersIDAndNoOther(t *testing.T) {
	for _, target := range hosts("abc") {
		run(t, "abc", func(s *site) {
			s.create("abc")
			for _, unknown := range []string{"0", "7"} {
				s.is(s.servers["b"].Remove(s.ctx(), unknown), raft.ErrMembers, "no member has the ID "+unknown)
			}
			id := fmt.Sprint(s.member(target).ID)
			s.must(s.servers["b"].Remove(s.ctx(), id))
			s.must(s.servers["b"].Remove(s.ctx(), id))
			s.crash(target)
			s.settle(strings.ReplaceAll("abc", target, ""))
		})
	}
}
