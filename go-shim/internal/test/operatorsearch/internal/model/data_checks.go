package model

import (
	"context"
	"errors"
	"os"
	"testing/synctest"

	"pontoon.dev/go-shim/internal/test/operatorsearch/internal/search"
)

// held returns the writes in a cluster's intact directories, except one, and the writes that one of
// them knows to be committed.
func (w *world) held(c *cluster, except *directory) (all, committed []string) {
	for _, h := range w.hosts {
		if dir := h.dir; dir != nil && dir != except && dir.cluster == c && !dir.isDamaged {
			writes, count, _ := dir.writes()
			all, committed = append(all, writes...), append(committed, writes[:count]...)
		}
	}
	return all, committed
}

// forfeit gives up the writes whose last copy the operator has just destroyed.
func (w *world) forfeit() {
	for _, c := range w.clusters {
		all, _ := w.held(c, nil)
		c.kept = common(c.kept, all)
	}
}

// checkDirectories makes the checks that need no time to pass in the world.
func (w *world) checkDirectories() {
	synctest.Wait()
	for _, s := range w.running() {
		w.identify(s)
	}
	for _, s := range w.running() {
		w.checkApplied(s)
		w.driver.checkServer(s)
	}
	for _, c := range w.clusters {
		all, committed := w.held(c, nil)
		lost := missing(c.kept, all)
		c.kept = missing(c.kept, lost)
		w.Count("check 3: the last copies")
		if len(lost) > 0 && w.mayBeForked(c) {
			known := common(lost, c.knownCommitted)
			isExempt := w.except("after a rollback, no directory knew that a write was committed", len(known) == 0) ||
				w.except(RepeatedTerm, len(missing(known, w.indistinguishableWrites(c))) == 0)
			if !isExempt {
				w.Violate(lastCopy, "the last copy is erased after a rollback", "%v", lost)
			}
		} else if len(lost) > 0 {
			w.Violate(lastCopy, "the last copy is erased", "%v", lost)
		}
		c.knownCommitted = committed
		if len(c.history) <= c.inherited {
			w.checkRanking(c.origin)
		}
	}
}

// checkApplied checks that a server has applied its cluster's one history, and no write that was rejected.
func (w *world) checkApplied(s *server) {
	c, writes := s.dir.cluster, s.writes()
	if c == nil || w.mayBeForked(c) || c.wasRolledBack {
		return
	}
	if len(common(c.rejected, writes)) > 0 {
		w.Violate(forwarding, "a rejected write is applied", "%v has %v", s.host, common(c.rejected, writes))
	}
	s.dir.mu.Lock()
	defer s.dir.mu.Unlock()
	if !c.hadOldDisk && (s.dir.isRewritten || !agree(writes, c.history)) {
		w.Violate(lastCopy, "a cluster has two histories", "%v has %v, and the longest was %v", s.host, writes, c.history)
	} else if len(writes) > len(c.history) {
		c.history = writes
	}
}

// checkAcknowledged checks that a leader that has just committed has all earlier writes.
func (w *world) checkAcknowledged(c *cluster, leader *server) {
	lost := missing(c.acknowledged, leader.writes())
	if len(lost) == 0 || w.except("a rollback loses acknowledged writes", w.mayBeForked(c)) {
		return
	}
	w.Violate(lastCopy, "a leader serves without acknowledged writes", "%v lacks %v", leader.host, lost)
}

// committedWrites returns the writes that a recovery of the directory must keep.
func (w *world) committedWrites(dir *directory) []string {
	applied := dir.appliedWrites()
	if dir.cluster != nil && w.mayBeForked(dir.cluster) { // checkDirectories checks what may be erased
		writes, _, _ := dir.writes()
		return common(applied, writes)
	}
	return applied
}

// tryRecovery recovers dir, which is a copy of a host's directory, and starts it on a network of its
// own. That takes virtual time, so it runs in the background.
func (w *world) tryRecovery(h *host, dir *directory, recover func() error, start func() (*server, error)) {
	w.Count("check 2: a trial recovery")
	name, want, write := h.String(), w.committedWrites(h.dir), w.newWrite()
	w.trials.Go(func() {
		defer os.RemoveAll(dir.path)
		if err := recover(); err != nil {
			w.Violate(notStranded, "Recover rejects a directory", "%s: %v", name, err)
			return
		}
		s, err := start()
		if err == nil {
			defer s.kill()
			search.Eventually(w.longWait, w.poll, s.isLeader)
			err = within(w.longWait, func(ctx context.Context) error { return errors.Join(s.node.Read(ctx), s.propose(ctx, write)) })
		}
		if err != nil {
			w.Violate(notStranded, "a recovered directory does not serve", "%s: %v", name, err)
		} else if lost := missing(want, s.writes()); len(lost) > 0 {
			w.Violate(notStranded, "a recovered directory lacks writes", "%s lacks %v", name, lost)
		}
	})
}

// checkAdvice checks that a message does not tell the operator to erase the last copy of a write. Another
// copy counts if a directory of the same cluster holds the write, and some other server has applied it.
func (w *world) checkAdvice(s *server, text string) {
	if !search.AdvisesErasing(text) {
		return
	}
	held, _ := w.held(s.dir.cluster, s.dir)
	only := s.dir.appliedWrites()
	for _, h := range w.hosts {
		if h.dir != nil && h.dir != s.dir {
			only = missing(only, common(h.dir.appliedWrites(), held))
		}
	}
	if len(only) > 0 {
		w.Violate(lastCopy, "a message says to erase the last copy", "only %v has %v, and it says: %s", s.host, only, text)
	}
}
