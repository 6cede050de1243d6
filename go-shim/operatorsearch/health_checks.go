package operatorsearch

import (
	"context"
	"slices"
	"strings"
	"sync"
	"time"

	"pontoon.dev/go-shim/operatorsearch/internal/search"
	"pontoon.dev/go-shim/raft"
)

// checkHealth compares each server's Health with whether it can read. It gives Health a few election
// timeouts to become true.
func (w *world) checkHealth() {
	var reads sync.WaitGroup
	for _, s := range w.running() {
		w.count("check 5: a server's health")
		reads.Go(func() { w.checkRead(s) })
	}
	reads.Wait()
	for _, s := range w.running() {
		if health := w.library.health(s.node); health != nil {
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
	read := make(chan error, 1)
	deadline := time.Now().Add(4 * electionTimeout) // as Health documents
	if w.faults.isLossy || w.faults.delaysAny() {
		deadline = deadline.Add(6 * electionTimeout) // a read that succeeds can take longer
	}
	for isReading := false; canServe(w.library.health(s.node)); isReading = true {
		if !isReading {
			go func() { read <- s.node.Read(ctx) }()
		} else if !time.Now().Before(deadline) {
			w.violate(trueHealth, "a healthy server cannot read", "%v", s.host)
			return
		}
		select {
		case <-read: // it fails only if the node has stopped
			s.lastHealthy = time.Now()
			return
		case <-time.After(electionTimeout):
		}
	}
	cancel()
	w.checkComplaint(s)
}

// checkComplaint checks that a server that stays unhealthy says what to do, and logs that once.
func (w *world) checkComplaint(s *server) {
	began := time.Now()
	for {
		health := w.library.health(s.node)
		if canServe(health) || s.node.Err() != nil {
			return
		}
		isLogged, isAdvised := len(s.warningsSince(s.lastHealthy)) > 0, search.Advises(health.Error())
		if isLogged && isAdvised {
			break
		}
		if time.Since(began) > aFewTimeouts {
			if !isLogged {
				w.violate(trueHealth, "an unhealthy server logs no warning", "%v: %v", s.host, health)
			}
			if !isAdvised {
				w.violate(trueHealth, "Health does not say what to do", "%v: %v", s.host, health)
			}
			break
		}
		time.Sleep(heartbeat)
	}
	repeats := map[string]int{}
	for _, text := range s.warningsSince(w.lastStep) {
		if repeats[text]++; repeats[text] > 2 && w.isCalm() {
			w.violate(trueHealth, "a warning is repeated", "%v: %s", s.host, text)
		}
	}
}

// checkDeadEnds checks the two states in which every server runs and the operator still has to act.
func (w *world) checkDeadEnds() {
	for _, c := range w.clusters {
		if c.isServing || len(c.members) == 0 || len(c.unsettled) > 0 || w.mayBeForked(c) {
			continue
		}
		isExplained := func() bool {
			return !w.allRun(c) || slices.ContainsFunc(w.running(), func(s *server) bool {
				health := w.library.health(s.node)
				if canServe(health) {
					return w.identify(s) == c
				}
				return strings.Contains(strings.ToLower(health.Error()), "recover")
			})
		}
		hasData := slices.ContainsFunc(w.running(), func(s *server) bool { return s.dir.cluster == c && slices.Contains(voters(c.members), s.id) })
		if hasData && !search.Eventually(patience, heartbeat, isExplained) {
			w.violate(trueHealth, "all members run, none leads, and none points to recovery", "%s", w.describeServers())
		}
	}
	for _, s := range w.running() {
		isClaimed := func(other *server) bool {
			return other.id != s.id && other.dir.cluster != nil && s.dir.cluster != nil && other.dir.cluster != s.dir.cluster &&
				other.node.State().Role == raft.Leader &&
				slices.ContainsFunc(other.members(), func(m raft.Member) bool { return m.ID == s.id && m.Address == s.host.address() })
		}
		isTrue := func() bool { return !slices.ContainsFunc(w.running(), isClaimed) || w.library.health(s.node) != nil }
		if w.isCalm() && !search.Eventually(2*aFewTimeouts, heartbeat, isTrue) {
			w.violate(trueHealth, "Health is silent about another cluster", "%v", s.host)
		}
	}
}
