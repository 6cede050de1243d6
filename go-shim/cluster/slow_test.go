package cluster_test

import (
	"context"
	"sync"
	"testing"
	"time"

	"pontoon.dev/go-shim/internal/hook"
	"pontoon.dev/go-shim/raft"
)

// delayedStorage calls wait before each write.
type delayedStorage struct {
	raft.Storage
	wait func()
}

func (s delayedStorage) Save(change *raft.Change) error {
	s.wait()
	return s.Storage.Save(change)
}

// keepWriting proposes a command every second without waiting for it, until the returned function is called.
func (s *site) keepWriting(host string) (stop func()) {
	ctx, cancel := context.WithCancel(s.Context())
	var calls sync.WaitGroup
	server := s.servers[host]
	calls.Go(func() {
		for ; ctx.Err() == nil; time.Sleep(time.Second) {
			calls.Go(func() { server.Propose(ctx, []byte(time.Now().Format(time.RFC3339Nano))) })
		}
	})
	return func() { cancel(); calls.Wait() }
}

func (s *site) awaitVoters(host, want string, limit time.Duration) {
	s.Helper()
	for end := time.Now().Add(limit); s.voters(host) != want; time.Sleep(100 * time.Millisecond) {
		if time.Now().After(end) {
			s.Fatalf("%s has the members %q, want %q: %v", host, s.voters(host), want, s.servers[host].Health())
		}
	}
}

func TestServerWithASlowDiskJoins(t *testing.T) {
	run(t, "abc", func(s *site) {
		s.create("abc")
		s.crash("c")
		s.must(s.servers["a"].Remove(s.ctx(), address("c")))
		s.wipe("c")
		wrap := hook.WrapStorage
		hook.WrapStorage = func(_ string, storage raft.Storage) raft.Storage {
			return delayedStorage{storage, func() { time.Sleep(15 * time.Second) }}
		}
		s.start("c")
		hook.WrapStorage = wrap
		stop := s.keepWriting("a")
		defer stop()
		s.awaitVoters("c", "Cab", 5*time.Minute)
		stop() // a learner gets its vote only when it keeps up with the log
		s.awaitVoters("c", "abc", 5*time.Minute)
	})
}

func TestMembersChangeWhileEveryServerAppliesLate(t *testing.T) {
	run(t, "abc", func(s *site) {
		s.create("abc")
		for _, l := range s.lists {
			l.delay.Store(int64(20 * time.Second))
		}
		defer s.keepWriting("a")()
		time.Sleep(5 * time.Second)
		s.start("d")
		s.awaitVoters("d", "abcd", 5*time.Minute)
		ctx, cancel := context.WithTimeout(s.Context(), 5*time.Minute)
		defer cancel()
		s.must(s.servers["d"].Remove(ctx, address("c")))
		s.awaitVoters("d", "abd", time.Minute)
	})
}
