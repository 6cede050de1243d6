package operatorsearch

import (
	"context"
	"errors"
	"os"
	"slices"
	"strings"
	"time"

	"pontoon.dev/go-shim/operatorsearch/internal/search"
	"pontoon.dev/go-shim/raft"
	"pontoon.dev/go-shim/raft/rafttest"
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
	for _, s := range w.running() {
		w.identify(s)
	}
	for _, s := range w.running() {
		w.checkNames(s)
		w.checkApplied(s)
		w.noteForeigners(s)
	}
	for _, c := range w.clusters {
		all, committed := w.held(c, nil)
		lost := missing(c.kept, all)
		c.kept = missing(c.kept, lost)
		w.count("check 3: the last copies")
		if len(lost) > 0 && w.mayBeForked(c) {
			known := len(common(lost, c.knownCommitted)) > 0
			if !w.except("after a rollback, no directory knew that a write was committed", !known) {
				w.violate(lastCopy, "the last copy is erased after a rollback", "%v", lost)
			}
		} else if len(lost) > 0 {
			w.violate(lastCopy, "the last copy is erased", "%v", lost)
		}
		c.knownCommitted = committed
	}
	for _, h := range w.hosts {
		if h.dir != nil {
			w.tryRecovery(h)
		}
	}
}

// checkAcknowledged checks that a leader that has just committed has all earlier writes.
func (w *world) checkAcknowledged(c *cluster, leader *server) {
	_, writes := leader.fsm.state()
	lost := missing(c.acknowledged, writes)
	if len(lost) == 0 || w.except("a rollback loses acknowledged writes", w.mayBeForked(c)) {
		return
	}
	isStale := func(s *server) bool { return s.dir.cluster == c && s.dir.isStale }
	if w.except("one of two voters has its replaced disk, and the other has lost its own",
		len(voters(leader.members())) == 2 && slices.ContainsFunc(w.running(), isStale) && len(common(lost, c.kept)) == 0) {
		c.acknowledged = missing(c.acknowledged, lost)
		return
	}
	w.violate(lastCopy, "a leader serves without acknowledged writes", "%v lacks %v", leader.host, lost)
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

// tryRecovery recovers a copy of a directory and runs it on a network of its own. That takes
// virtual time, so it runs in the background.
func (w *world) tryRecovery(h *host) {
	h.dir.mu.Lock()
	isDue := h.dir.needsTrial && len(h.dir.applied) > 0 && !h.dir.isDamaged
	h.dir.needsTrial = h.dir.needsTrial && !isDue
	h.dir.mu.Unlock()
	if !isDue {
		return
	}
	w.count("check 2: a trial recovery")
	name, want, dir := h.String(), w.committedWrites(h.dir), h.dir.copy(false)
	config := w.config(dir.owner, dir)
	w.trials.Go(func() {
		defer os.RemoveAll(dir.path)
		if err := w.library.recoverAt(config, dir, "trial"); err != nil {
			w.violate(notStranded, "Recover rejects a directory", "%s: %v", name, err)
			return
		}
		fsm := &journal{dir: dir}
		node, err := w.library.start(config, w.machine(fsm), dir, rafttest.NewNetwork(0).AddressedEndpoint(1))
		if err == nil {
			defer node.Close()
			err = within(patience, func(ctx context.Context) error {
				for event := range node.Subscribe(ctx) {
					if event.IsLeader {
						break
					}
				}
				for {
					if _, err := node.Propose(ctx, []byte("trial")); !errors.Is(err, raft.ErrNotLeader) {
						return err
					}
					time.Sleep(heartbeat)
				}
			})
		}
		if _, writes := fsm.state(); err != nil {
			w.violate(notStranded, "a recovered directory does not serve", "%s: %v", name, err)
		} else if lost := missing(want, writes); len(lost) > 0 {
			w.violate(notStranded, "a recovered directory lacks writes", "%s lacks %v", name, lost)
		}
	})
}

// checkFiles checks what a directory with deleted files has loaded, before and after its node starts.
func (w *world) checkFiles(h *host, loaded *raft.Stored, hasStarted bool) {
	if !h.dir.isDamaged {
		return
	}
	want := h.dir.stored()
	_, _, hasSnapshot := h.dir.writes()
	isComplete := loaded.Term == want.Term && loaded.Snapshot.Index == want.Snapshot.Index && len(loaded.Entries) == len(want.Entries)
	switch {
	case isComplete:
		h.dir.isDamaged = !hasSnapshot // otherwise the deleted files were not in use
	case hasStarted:
		w.violate(lastCopy, "a server starts without some of its files", "%v has loaded %d entries after index %d, and had %d after %d",
			h, len(loaded.Entries), loaded.Snapshot.Index, len(want.Entries), want.Snapshot.Index)
	}
}

// noteForeigners notes whether another cluster's server runs where this server looks for a member.
func (w *world) noteForeigners(s *server) {
	for _, other := range w.running() {
		if other.dir.cluster != s.dir.cluster && s.hasNamed(other) {
			s.metForeign = s.metForeign || other.dir.cluster != nil && s.dir.cluster != nil
		}
	}
}

// checkAdvice checks that a message does not tell the operator to erase the last copy of a write.
func (w *world) checkAdvice(s *server, text string) {
	if c := s.dir.cluster; c != nil && search.AdvisesErasing(text) {
		others, _ := w.held(c, s.dir)
		if only := missing(s.dir.applied, others); len(only) > 0 {
			w.violate(lastCopy, "a message says to erase the last copy", "only %v has %v, and it says: %s", s.host, only, text)
		}
	}
}

// checkExit checks the error with which a server has stopped, or has not started.
func (w *world) checkExit(s *server, err error) {
	w.count("check 4: an exit")
	w.checkAdvice(s, err.Error())
	if s.node != nil {
		w.noteForeigners(s)
	}
	c := s.dir.cluster
	switch {
	case errors.Is(err, errDiskFull), s.dir.isDamaged:
	case errors.Is(err, raft.ErrInvariant):
		if c == nil || !w.mayBeForked(c) && !c.wasRolledBack {
			w.violate(noFalseAlarm, "ErrInvariant without a rollback", "%v: %v", s.host, err)
		} else if !strings.Contains(err.Error(), "their histories differ") {
			w.violate(noFalseAlarm, "ErrInvariant that is not about histories", "%v: %v", s.host, err)
		}
	case errors.Is(err, raft.ErrIdentity):
		isOwn := s.dir.owner == s.id || s.dir.owner == 0
		if isOwn && !s.metForeign && !w.except("an empty server was bootstrapped with other members", c == nil && w.isMisconfigured(s)) {
			kind := "ErrIdentity without another cluster"
			if c == nil {
				kind = "ErrIdentity on an empty storage"
			}
			w.violate(noFalseAlarm, kind, "%v: %v", s.host, err)
		}
	case errors.Is(err, raft.ErrConfig) && s.node == nil:
	default:
		w.violate(noFalseAlarm, "a server stops without a cause", "%v: %v", s.host, err)
	}
}

// isMisconfigured reports whether a server's Bootstrap is wrong for a cluster that it names, or that
// names it: the IDs and roles are neither that cluster's initial ones, nor those of its present
// members including the server.
func (w *world) isMisconfigured(s *server) bool {
	own := s.host.bootstrap
	lists := func(members []raft.Member) bool {
		return slices.EqualFunc(own, members, func(a, b raft.Member) bool { return a.ID == b.ID && a.Learner == b.Learner })
	}
	isListed := slices.ContainsFunc(own, func(m raft.Member) bool { return m.ID == s.id })
	return own != nil && slices.ContainsFunc(w.running(), func(other *server) bool {
		c := other.dir.cluster
		return c != nil && (s.hasNamed(other) || other.hasNamed(s)) && !lists(c.initial) && !(lists(other.members()) && isListed)
	})
}
