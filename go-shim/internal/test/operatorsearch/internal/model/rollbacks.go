package model

import (
	"cmp"
	"reflect"
	"slices"

	"pontoon.dev/go-shim/raft"
)

// The documented limit is that only a leader to which a server has acknowledged later entries
// detects its rollback. While that leader keeps leading, the server counts as one with an empty
// disk, and every check applies.

// rollback is a rolled-back follower that its leader must detect.
type rollback struct {
	id     uint64
	leader *server
	term   uint64
}

// noteRollback precedes the rollback of a stopped server to its image.
func (w *world) noteRollback(h *host) {
	c := cmp.Or(h.image.cluster, h.dir.cluster)
	old, now := h.image.stored(), h.dir.stored()
	if old.CommitIndex = now.CommitIndex; c == nil || reflect.DeepEqual(old, now) {
		return // the server has stored nothing since
	}
	last := old.Snapshot.Index + uint64(len(old.Entries))
	for _, s := range w.running() {
		stats := s.node.Stats()
		if w.identify(s) == c && slices.ContainsFunc(stats.Peers, func(p raft.Peer) bool { return p.ID == h.id && p.MatchIndex > last }) {
			w.Count("check 3: a rollback that the leader must detect")
			c.rollbacks = append(c.rollbacks, rollback{h.id, s, stats.Term})
			return
		}
	}
	c.wasRolledBack, c.isForkPossible = true, true
}

// mayBeForked reports whether the limit applies: a rollback may have gone undetected, and the members
// have not been seen with equal states since.
func (w *world) mayBeForked(c *cluster) bool {
	for _, r := range c.rollbacks {
		state := r.leader.node.State()
		isAhead := func(s *server) bool { return s.dir.cluster == c && s.node.State().Term > r.term }
		if state.Role != raft.Leader || state.Term != r.term || slices.ContainsFunc(w.running(), isAhead) {
			c.wasRolledBack, c.isForkPossible, c.rollbacks = true, true, nil
		}
	}
	return c.isForkPossible
}

// endRollbacks follows an acknowledged write. It forgets the rolled-back followers that have caught
// up, and makes all checks apply again once the cluster has only one history.
func (w *world) endRollbacks(c *cluster) {
	isForkPossible := w.mayBeForked(c)
	c.rollbacks = slices.DeleteFunc(c.rollbacks, func(r rollback) bool { return w.goodServer(c, r.id) != nil })
	if !isForkPossible {
		return
	}
	var agreed []string
	for i, m := range c.members {
		s := w.goodServer(c, m.ID)
		if s == nil || !slices.Contains(c.serving, m.ID) {
			return
		}
		if writes := s.writes(); i == 0 {
			agreed = writes
		} else if !slices.Equal(writes, agreed) {
			return
		}
	}
	// A server that is not a member in this history can be one in the other, or in its image.
	for _, h := range w.hosts {
		if h.dir != nil && h.dir.cluster == c && (h.dir.isImage || len(missing(h.dir.appliedWrites(), agreed)) > 0) {
			return
		}
	}
	c.isForkPossible, c.acknowledged, c.kept = false, common(c.acknowledged, agreed), common(c.kept, agreed)
}

// position identifies an entry, unless a rolled-back majority has elected a leader of its term again.
type position struct{ index, term uint64 }

// RepeatedTerm names the exception for the writes of indistinguishableWrites.
const RepeatedTerm = "a rolled-back majority wrote another entry with the same index and term"

// indistinguishableWrites returns the writes whose position another entry of the cluster has too. No
// comparison of terms can tell the two apart.
func (w *world) indistinguishableWrites(c *cluster) (writes []string) {
	seen := map[position]string{}
	for _, h := range w.hosts {
		if h.dir == nil || h.dir.cluster != c {
			continue
		}
		h.dir.mu.Lock()
		for at, write := range h.dir.everSaved {
			if other, ok := seen[at]; ok && other != write {
				writes = append(writes, write, other)
			}
			seen[at] = write
		}
		h.dir.mu.Unlock()
	}
	return writes
}
