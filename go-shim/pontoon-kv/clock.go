package main

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"time"

	"pontoon.dev/go-shim/pontoon-kv/internal/address"
	"pontoon.dev/go-shim/pontoon-kv/internal/logclock"
	"pontoon.dev/go-shim/raft"
)

// surveyInterval is how often a server compares its clock with the other members'.
const surveyInterval = 5 * time.Second

// wallClock is replaced by tests.
var wallClock = time.Now

// leadClock prepares the clock for the term in which this server leads, and returns that term. It first
// waits until the entries of earlier leaders are applied, because the clock continues their times.
func (s *server) leadClock(ctx context.Context) (term uint64, err error) {
	state := s.node.State()
	if state.Role != raft.Leader {
		return 0, notLeaderIn(state)
	}
	if s.stampedTerm.Load() != state.Term {
		if err := s.node.Read(ctx); err != nil {
			return 0, errors.Join(&raft.NotLeaderError{}, err)
		}
		s.leading.Lock()
		defer s.leading.Unlock()
		if s.stampedTerm.Load() < state.Term {
			s.db.clock.Lead()
			s.stampedTerm.Store(state.Term)
		}
	}
	return state.Term, nil
}

// resetClock sets the log's clock to this leader's wall clock. Keys keep their remaining lifetimes.
func (s *server) resetClock(ctx context.Context) error {
	if err := s.checkWritable(); err != nil {
		return err
	}
	if _, err := s.leadClock(ctx); err != nil {
		return err
	}
	// If this leader's own clock has stepped back, its stamps already follow it, and only the log is ahead.
	ahead := time.Duration(max(0, max(s.db.clock.Stamp(), s.db.clock.Now())-s.db.clock.Wall())) * time.Millisecond
	// The first entry counts the time since the latest one, which the step back would otherwise hide.
	if _, err := s.propose(ctx, guard{}, nil, nil); err != nil {
		return err
	}
	slog.Info("pontoon-kv: setting the log's clock back to this server's", "by", ahead)
	_, err := s.propose(ctx, guard{}, nil, func() error {
		s.db.clock.Reset()
		return nil
	})
	return err
}

// watchClocks reports skew, and on the leader follows a correction. It surveys the clocks at
// intervals, and whenever the leader changes.
func (s *server) watchClocks() {
	var term uint64
	var last time.Time
	for reported := time.Duration(0); !wait(s.node.Done(), tickInterval); {
		state := s.node.State()
		if !state.HasLeader || !s.isLocated(0) || state.Term == term && time.Since(last) < surveyInterval {
			continue
		}
		term, last = state.Term, time.Now()
		survey := s.surveyClocks()
		if survey.IsLogAheadOfAll() && state.Role == raft.Leader {
			ctx, cancel := context.WithTimeout(context.Background(), timeout)
			if s.resetClock(ctx) == nil { // after a failure the next survey tries again
				survey.Log = 0
			}
			cancel()
		}
		s.clocks.Store(&survey)
		if skew, warning := survey.Skew(); warning != "" && (reported == 0 || (skew-reported).Abs() > reported/2) {
			reported = skew
			slog.Warn("pontoon-kv: " + warning)
		} else if reported != 0 && skew < logclock.Tolerance/2 && survey.Missing == 0 {
			reported = 0
			slog.Info("pontoon-kv: the clocks agree again")
		}
	}
}

func (s *server) surveyClocks() (survey logclock.Survey) {
	members := s.shownMembers()
	if len(members) == 0 {
		return logclock.Survey{Missing: 1}
	}
	own, cluster := s.node.State().ID, s.node.Identity().Cluster
	var mu sync.Mutex
	var problems []string
	var probes sync.WaitGroup
	for _, m := range members {
		if m.ID == own {
			continue
		}
		probes.Go(func() {
			found, err := s.probe(address.Clients(m.Address), s.access.tls)
			mu.Lock()
			defer mu.Unlock()
			if err == nil && found.server == m.ID && found.is(m.ID, cluster) == nil {
				survey.Readings = append(survey.Readings, found.clock)
			} else {
				survey.Missing++
			}
			if isCertificateError(err) {
				problems = append(problems, fmt.Sprintf("the clock of %s cannot be compared, because its -clients-cert is not valid for that address or for -clients-ca", address.Clients(m.Address)))
			}
		})
	}
	// The log's lead is read before the members' clocks, and is too small if anything.
	lead := time.Duration(s.db.clock.Now()-s.db.clock.Wall()) * time.Millisecond
	probes.Wait()
	slices.Sort(problems)
	s.unsurveyed.warn(strings.Join(problems, "; "))
	survey.Log = max(0, lead)
	return survey
}

// skew returns the result of the latest survey.
func (s *server) skew() (time.Duration, string) {
	if survey := s.clocks.Load(); survey != nil {
		return survey.Skew()
	}
	return 0, ""
}
