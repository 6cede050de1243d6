package main

import (
	"encoding/json"
	"errors"
	"fmt"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"pontoon.dev/go-shim/raft"
	"pontoon.dev/go-shim/raft/rafttest"
)

// docs/service.md shows this test.
func TestLocksSurviveAnHourOfFaults(t *testing.T) {
	rafttest.Check(t, rafttest.Spec[*locks]{
		New: func(*raft.Node) *locks { return &locks{held: map[string]lock{}} },
		Command: func(random *rand.Rand) []byte {
			encoded, _ := json.Marshal(command{
				Op:    []string{"acquire", "release", "expire"}[random.IntN(3)],
				Name:  fmt.Sprint("lock", random.IntN(5)),
				Owner: fmt.Sprint("owner", random.IntN(3)),
				Token: random.Uint64N(100),
				Now:   time.Now().UnixMilli() + random.Int64N(2000), // the simulated clock, with skew
				TTL:   1 + random.Int64N(20_000),
			})
			return encoded
		},
	})
}

// service runs the handlers on three simulated servers, each with its own clock.
type service struct {
	*rafttest.Cluster
	fsms map[uint64]*locks
	skew map[uint64]time.Duration
}

func runService(t *testing.T, test func(s service)) {
	rafttest.Run(t, 3, func(c *rafttest.Cluster) {
		s, dir := service{c, map[uint64]*locks{}, map[uint64]time.Duration{}}, c.TempDir()
		c.New = func(config raft.Config) (*raft.Node, error) {
			config.ForwardProposals = true
			config.SnapshotDir = fmt.Sprint(dir, "/", config.ID)
			s.fsms[config.ID] = &locks{held: map[string]lock{}}
			return raft.New(config, s.fsms[config.ID], c.Stores[config.ID], c.Network.Endpoint(config.ID))
		}
		c.StartAll()
		c.Leader()
		time.Sleep(time.Second)
		test(s)
	})
}

// call runs a handler for the lock "door" on a server.
func (s service) call(id uint64, handler func(api, *http.Request) (any, error), query string) (lock, error) {
	request := httptest.NewRequestWithContext(s.Context(), "GET", "/?"+query, nil)
	request.SetPathValue("name", "door")
	now := func() time.Time { return time.Now().Add(s.skew[id]) }
	value, err := handler(api{node: s.Nodes[id], fsm: s.fsms[id], now: now}, request)
	l, _ := value.(lock)
	return l, err
}

func (s service) must(id uint64, handler func(api, *http.Request) (any, error), query string) lock {
	s.Helper()
	l, err := s.call(id, handler, query)
	if err != nil {
		s.Fatalf("server %d, %q: %v", id, query, err)
	}
	return l
}

func (s service) expectOnAll(want lock) {
	s.Helper()
	for _, id := range s.Voters {
		if got := s.must(id, api.get, ""); got != want {
			s.Errorf("server %d has %+v, want %+v", id, got, want)
		}
	}
}

// An Apply that read the clock would replay both grants at one instant, and reject the second.
func TestRestartedFollowerAgreesAfterAnExpiry(t *testing.T) {
	for _, hasSnapshot := range []bool{false, true} {
		runService(t, func(s service) {
			follower := s.Leader().State().ID%3 + 1
			first := s.must(follower, api.acquire, "owner=a&ttl=10s")
			if hasSnapshot {
				if _, err := s.Nodes[follower].TakeSnapshot(s.Context()); err != nil {
					s.Fatal(err)
				}
			}
			time.Sleep(9 * time.Second)
			if _, err := s.call(1, api.acquire, "owner=b&ttl=1h"); !errors.Is(err, errHeld) {
				s.Errorf("before the expiry, a second owner gets %v", err)
			}
			time.Sleep(time.Second)
			second := s.must(2, api.acquire, "owner=b&ttl=1h")
			if second.Token <= first.Token {
				s.Errorf("token %d follows token %d", second.Token, first.Token)
			}
			s.Start(follower)
			s.expectOnAll(second)
		})
	}
}

func TestExpiredLockDoesNotReturnOnASlowClock(t *testing.T) {
	runService(t, func(s service) {
		s.skew[3] = -time.Minute
		first := s.must(1, api.acquire, "owner=a&ttl=10s")
		if renewed := s.must(3, api.acquire, "owner=a&ttl=10s"); renewed != first {
			s.Errorf("a slow clock changes %+v to %+v", first, renewed)
		}
		time.Sleep(10 * time.Second)
		s.expectOnAll(lock{})
		if again := s.must(3, api.acquire, "owner=a&ttl=10s"); again.Token <= first.Token {
			s.Errorf("the expired token %d returns as %d", first.Token, again.Token)
		}
	})
}

func TestWrongDateDoesNotStopLaterExpiries(t *testing.T) {
	runService(t, func(s service) {
		s.must(1, api.acquire, "owner=a&ttl=1h")
		s.skew[2] = 365 * 24 * time.Hour
		s.must(2, api.get, "") // it ends the lock early, on all servers
		s.expectOnAll(lock{})
		s.skew[2] = 0
		s.expectOnAll(s.must(2, api.acquire, "owner=b&ttl=10s"))
		time.Sleep(10 * time.Second)
		s.expectOnAll(lock{})
	})
}

func TestRetriesDoNotAffectAnotherHolder(t *testing.T) {
	runService(t, func(s service) {
		first := s.must(1, api.acquire, "owner=a&ttl=10s")
		time.Sleep(5 * time.Second)
		if retry := s.must(2, api.acquire, "owner=a&ttl=10s"); retry.Token != first.Token || retry.Expires <= first.Expires {
			s.Errorf("%+v is renewed as %+v", first, retry)
		}
		release := fmt.Sprint("token=", first.Token)
		s.must(3, api.release, release)
		second := s.must(1, api.acquire, "owner=b&ttl=10s")
		s.must(2, api.release, release)
		s.expectOnAll(second)
	})
}

func TestInvalidRequestsAreRejected(t *testing.T) {
	runService(t, func(s service) {
		for _, query := range []string{"ttl=1s", "owner=a", "owner=a&ttl=-1s", "owner=a&ttl=1us", "owner=%ff&ttl=1s"} {
			if _, err := s.call(1, api.acquire, query); !errors.Is(err, errInvalid) {
				s.Errorf("%s: got %v", query, err)
			}
		}
		if _, err := s.call(1, api.release, "token=x"); !errors.Is(err, errInvalid) {
			s.Errorf("a release without a token gets %v", err)
		}
		s.expectOnAll(lock{})
	})
}

func TestUnknownCommandStopsTheServer(t *testing.T) {
	for _, unknown := range []string{`{"Op":"steal"}`, `{"Op":"acquire","Shared":true}`} {
		func() {
			defer func() {
				if cause := fmt.Sprint(recover()); !strings.Contains(cause, "upgrade this server") {
					t.Errorf("%s: Apply ended with %s", unknown, cause)
				}
			}()
			(&locks{held: map[string]lock{}}).Apply(raft.Entry{Command: []byte(unknown)})
		}()
	}
}
