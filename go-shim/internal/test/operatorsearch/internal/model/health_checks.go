package model

import (
	"context"
	"errors"
	"regexp"
	"slices"
	"strings"
	"sync"
	"time"

	"pontoon.dev/go-shim/internal/test/operatorsearch/internal/search"
	"pontoon.dev/go-shim/raft"
)

// checkHealth compares each server's Health with whether it can read. It gives Health a few election
// timeouts to become true.
func (w *world) checkHealth() {
	var reads sync.WaitGroup
	for _, s := range w.running() {
		w.Count("check 5: a server's health")
		reads.Go(func() { w.checkRead(s) })
	}
	reads.Wait()
	for _, s := range w.running() {
		if health := s.health(); health != nil {
			w.checkAdvice(s, health.Error())
		}
		for _, text := range s.warningsSince(time.Time{}) {
			w.checkAdvice(s, text)
		}
	}
}

// checkRead reads at a server until that succeeds or Health reports a fault.
func (w *world) checkRead(s *server) {
	ctx, cancel := context.WithCancel(context.Background())
	defer cancel()
	read := make(chan struct{})
	deadline := time.Now().Add(4 * w.timeout) // as Health documents
	if w.faults.isLossy || w.faults.delaysAny() {
		deadline = deadline.Add(6 * w.timeout) // a read that succeeds can take longer
	}
	for isReading := false; canServe(s.health()); isReading = true {
		if !isReading {
			go func() {
				defer close(read)
				for s.node.Read(ctx) != nil && ctx.Err() == nil && s.node.Err() == nil {
					time.Sleep(w.poll)
				}
			}()
		} else if !time.Now().Before(deadline) {
			w.Violate(trueHealth, "a healthy server cannot read", "%v", s.host)
			return
		}
		select {
		case <-read:
			s.lastHealthy = time.Now()
			return
		case <-time.After(w.timeout):
		}
	}
	cancel()
	w.checkComplaint(s)
}

// checkComplaint checks that a server that stays unhealthy says what to do, and logs that once.
func (w *world) checkComplaint(s *server) {
	var health error
	var isLogged, isOver bool
	if !search.Eventually(w.logWait, w.poll, func() bool {
		health, isLogged = s.health(), len(s.warningsSince(s.lastHealthy)) > 0
		isOver = canServe(health) || s.node.Err() != nil
		return isOver || isLogged && search.Advises(health.Error())
	}) {
		kind := "an unhealthy server logs no warning"
		if isLogged {
			kind = "Health does not say what to do"
		}
		w.Violate(trueHealth, kind, "%v: %v", s.host, health)
	}
	repeats := map[string]int{}
	for _, text := range s.warningsSince(w.lastStep) {
		if repeats[text]++; repeats[text] > 2 && !isOver && w.isCalm() {
			w.Violate(trueHealth, "a warning is repeated", "%v: %s", s.host, text)
		}
	}
}

// pointsToRecovery matches the sections of the manual whose steps end in a recovery.
var pointsToRecovery = regexp.MustCompile(`docs/recover\.md#(no-leader|a-new-cluster-waits)`)

// checkDeadEnds checks the two states in which every server runs and the operator still has to act.
func (w *world) checkDeadEnds() {
	for _, c := range w.clusters {
		if c.isServing || len(c.members) == 0 || c.isChanging || w.mayBeForked(c) {
			continue
		}
		isExplained := func() bool {
			return !w.allRun(c) || slices.ContainsFunc(w.running(), func(s *server) bool {
				health := s.health()
				if canServe(health) {
					return w.identify(s) == c
				}
				return pointsToRecovery.MatchString(health.Error())
			})
		}
		hasData := slices.ContainsFunc(w.running(), func(s *server) bool { return s.dir.cluster == c && slices.Contains(voters(c.members), s.id) })
		if hasData && !search.Eventually(w.longWait, w.poll, isExplained) {
			w.Violate(trueHealth, "all members run, none leads, and none points to recovery", "%s", w.describeServers())
		}
	}
	for _, s := range w.running() {
		isClaimed := func(other *server) bool {
			return other.id != s.id && other.dir.cluster != nil && s.dir.cluster != nil && other.dir.cluster != s.dir.cluster &&
				other.isLeader() && slices.ContainsFunc(other.members(), func(m raft.Member) bool { return m.ID == s.id && m.Address == s.host.address })
		}
		isTrue := func() bool { return !slices.ContainsFunc(w.running(), isClaimed) || s.health() != nil }
		if w.isCalm() && !search.Eventually(10*w.timeout, w.poll, isTrue) {
			w.Violate(trueHealth, "Health is silent about another cluster", "%v", s.host)
		}
	}
}

// checkExit checks the error with which a server has stopped, or has not started.
func (w *world) checkExit(s *server, err error) {
	w.Count("check 4: an exit")
	w.checkAdvice(s, err.Error())
	c := s.dir.cluster
	switch {
	case errors.Is(err, errDiskFull), s.dir.isDamaged:
	case errors.Is(err, raft.ErrInvariant):
		if c == nil || !w.mayBeForked(c) && !c.wasRolledBack {
			w.Violate(noFalseAlarm, "ErrInvariant without a rollback", "%v: %v", s.host, err)
		} else if !strings.Contains(err.Error(), "their histories differ") {
			w.Violate(noFalseAlarm, "ErrInvariant that is not about histories", "%v: %v", s.host, err)
		}
	case errors.Is(err, raft.ErrIdentity):
		if !w.driver.expectsIdentityError(s) {
			w.Violate(noFalseAlarm, "ErrIdentity without another cluster", "%v: %v", s.host, err)
		}
	case errors.Is(err, raft.ErrConfig) && s.node == nil:
	default:
		w.Violate(noFalseAlarm, "a server stops without a cause", "%v: %v", s.host, err)
	}
}
