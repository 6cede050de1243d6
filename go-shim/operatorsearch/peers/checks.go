package peers

import (
	"context"
	"os"
	"slices"
	"sync"
	"time"

	"pontoon.dev/go-shim/internal/simnet"
	"pontoon.dev/go-shim/operatorsearch/internal/search"
)

// checkHealth compares each server's Health with whether it can read.
func (w *world) checkHealth() {
	var checks sync.WaitGroup
	for _, s := range w.running() {
		w.Count("check 5: a server's health")
		checks.Go(func() { w.checkRead(s) })
	}
	checks.Wait()
	w.identifyAll()
	for _, s := range w.running() {
		if health := w.library.health(s.Server); health != nil {
			w.checkAdvice(s, health.Error())
		}
		if last := s.lastWarning.Load(); last != nil {
			w.checkAdvice(s, last.text)
		}
	}
}

// checkRead reads at a server until that succeeds or Health reports a fault. A fault that lasts must be
// logged, and say what to do.
func (w *world) checkRead(s *server) {
	for began := time.Now(); search.CanServe(w.library.health(s.Server)); {
		if time.Since(began) >= 4*timeout {
			w.Violate(trueHealth, "a healthy server cannot read", "%v", s.host)
			return
		} else if search.Within(timeout, s.Read) == nil {
			s.lastHealthy = time.Now()
			return
		}
	}
	var health error
	var isLogged bool
	if !search.Eventually(10*time.Second+2*timeout, timeout/4, func() bool { // a server logs its state at most every 10 s
		last := s.lastWarning.Load()
		health, isLogged = w.library.health(s.Server), last != nil && !last.at.Before(s.lastHealthy)
		return search.CanServe(health) || s.Err() != nil || isLogged && search.Advises(health.Error())
	}) {
		kind := "an unhealthy server logs no warning"
		if isLogged {
			kind = "Health does not say what to do"
		}
		w.Violate(trueHealth, kind, "%v: %v", s.host, health)
	}
}

// checkAdvice checks that a message does not tell the operator to erase the last copy of a write.
func (w *world) checkAdvice(s *server, text string) {
	if !search.AdvisesErasing(text) {
		return
	}
	only := w.appliedBy(s.dir)
	for _, h := range w.hosts {
		if h.dir != nil && h.dir != s.dir {
			only = search.Missing(only, w.appliedBy(h.dir))
		}
	}
	if len(only) > 0 {
		w.Violate(lastCopy, "a message says to erase the last copy", "only %v has %v, and it says: %s", s.host, only, text)
	}
}

// tryRecovery recovers a copy of a host's directory, and runs it on a network of its own. That takes
// virtual time, so it ends in the background.
func (w *world) tryRecovery(h *host) {
	if len(w.appliedBy(h.dir)) == 0 || h.dir.hasLongSegment {
		return
	}
	w.Count("check 2: a trial recovery")
	dir, at := w.copyOf(h.dir), w.hosts[spareHost-1]
	want := slices.Clone(dir.applied)
	var s *server
	err := w.library.recover(dir.path, at.address)
	if err == nil {
		s, err = w.open(at, at, dir, simnet.New(func(string, string) simnet.Link { return simnet.Link{Delay: linkDelay} }))
	}
	if err != nil {
		w.Violate(notStranded, "a directory cannot be recovered", "%v: %v", h, err)
		return
	}
	w.trials.Go(func() {
		defer os.RemoveAll(dir.path)
		defer s.kill()
		if err := search.Within(longWait, func(ctx context.Context) error { return s.Read(ctx) }); err != nil {
			w.Violate(notStranded, "a recovered directory does not serve", "%v: %v", h, err)
		} else if lost := search.Missing(want, s.fsm.state()); len(lost) > 0 {
			w.Violate(notStranded, "a recovered directory lacks writes", "%v lacks %v", h, lost)
		}
	})
}
