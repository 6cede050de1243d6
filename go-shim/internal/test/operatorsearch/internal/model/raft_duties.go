package model

import (
	"errors"
	"maps"
	"slices"

	"pontoon.dev/go-shim/raft"
)

func (c *cluster) noteRequest(r *request, leader *server) {
	c.given[raft.Member{ID: r.member.ID, Address: r.member.Address}] = true
	c.unsettled = append(c.unsettled, r)
	c.isUndisturbed = c.isUndisturbed && !r.isForced
	c.leaderLeaves = c.leaderLeaves || r.leaves == leader.id
}

// noteStart withdraws the trust in a member when another storage appears with its ID. The cluster
// may then wait for a leader to admit either.
func (w *raftWorld) noteStart(h *host) {
	for _, c := range w.clusters {
		if p, ok := c.good[h.id]; ok && p.dir != h.dir && (h.dir.cluster == nil || h.dir.cluster == c) {
			c.good[h.id] = placement{}
		}
	}
}

func (w *raftWorld) excuses(c *cluster) bool {
	return w.except("voters need a snapshot from a leader that is not at its address", w.awaitsMovedLeader(c))
}

// awaitsMovedLeader reports whether a voter needs a snapshot from a leader that it cannot call, because
// the operator has not reported where that runs.
func (w *raftWorld) awaitsMovedLeader(c *cluster) bool {
	return slices.ContainsFunc(w.running(), func(s *server) bool {
		members := s.members()
		isWaiting := func(p raft.Peer) bool { return p.NeedsSnapshot && p.IsActive && slices.Contains(voters(members), p.ID) }
		return s.dir.cluster == c && slices.ContainsFunc(s.node.Stats().Peers, isWaiting) &&
			!slices.ContainsFunc(members, func(m raft.Member) bool { return s.isMember(c, m) })
	})
}

func (w *raftWorld) dutyToServe(c *cluster) (violation, bool) {
	c.isChanging = len(c.unsettled) > 0
	if len(c.members) == 0 || w.except("a rolled-back server has not agreed with the others yet", w.mayBeForked(c)) {
		return violation{}, false
	}
	if c.isUndisturbed && len(c.unsettled) > 0 {
		var others []*server
		for _, s := range w.running() {
			if s.dir.cluster == c && !w.faults.isolated[s.host.number] || s.dir.cluster == nil {
				others = append(others, s)
			}
		}
		if !w.except("the leader leaves, and a link between the others is broken", c.leaderLeaves && !w.connected(others)) {
			return violation{noWorse, "a request ends the service"}, true
		}
	}
	var good []*server
	for _, id := range voters(c.members) {
		good = append(good, w.goodServer(c, id))
	}
	if !w.hasMajority(good) {
		return violation{}, false
	}
	if len(c.unsettled) == 0 {
		if c.isDerived && len(c.serving) == 0 {
			return violation{notStranded, "a recovered or restored server does not serve"}, true
		}
		return violation{noWorse, "an intact, connected majority does not serve"}, true
	}
	// The voters are not known, so every server that a request may rely on has to be there.
	var needed []*server
	for id := range c.good {
		needed = append(needed, w.goodServer(c, id))
	}
	for _, r := range c.unsettled {
		if r.isForced {
			return violation{}, false
		}
		for _, p := range r.reached {
			s := w.hosts[p.host-1].server
			if s == nil || s.dir != p.dir || s.diskHangs || s.dir.isDamaged || s.dir.cluster != c && s.dir.cluster != p.cluster {
				return violation{}, false
			}
			needed = append(needed, s)
		}
	}
	return violation{noWorse, "an interrupted request ends the service"}, w.connected(needed)
}

func (w *raftWorld) await(duties map[*cluster]violation) map[*cluster]string {
	defer w.tryRecoveries()
	return w.awaitWrites(duties, func(s *server, written map[*cluster]string) (isBehind, isDue bool) {
		isBehind = !s.has(written[s.dir.cluster])
		return isBehind || !canServe(s.health()), isBehind && w.dutyToCatchUp(s, written)
	})
}

// dutyToCatchUp reports whether a server must get the write that a cluster has acknowledged: it is
// a member at its address, on the cluster's storage or an empty one, and nothing is in its way.
func (w *raftWorld) dutyToCatchUp(s *server, written map[*cluster]string) bool {
	for c, write := range written {
		isMember := func(s *server) bool {
			return slices.ContainsFunc(c.next, func(m raft.Member) bool { return s.isMember(c, m) })
		}
		if w.mayBeForked(c) || !w.isCalm() || !isMember(s) {
			continue
		}
		if w.except("an empty server was bootstrapped with other members",
			s.dir.cluster == nil && errors.Is(s.node.Health(), raft.ErrIdentity) && w.isMisconfigured(s)) {
			return false
		}
		return !w.except("the leader is not at its address", slices.ContainsFunc(w.running(), func(other *server) bool {
			return other.has(write) && other.isLeader() && !isMember(other)
		}))
	}
	return false
}

func (w *raftWorld) observe(c *cluster, write string) {
	if c.isUndisturbed && len(c.unsettled) == 1 && write != "" {
		w.checkResult(c.unsettled[0], c.members, c.next)
	}
	if write == "" {
		return
	}
	before, served := maps.Clone(c.good), c.serving
	if !slices.Equal(c.members, c.next) {
		clear(c.good) // a member that has missed a change may not know the others
	}
	c.members, c.serving, c.unsettled = c.next, nil, nil
	for _, s := range w.running() {
		at := slices.IndexFunc(c.members, func(m raft.Member) bool { return m.ID == s.id })
		if s.dir.cluster != c || at < 0 || !s.has(write) {
			continue
		}
		c.serving = append(c.serving, s.id)
		here := placement{s.host.number, s.dir}
		if (c.members[at].Address == s.host.address || before[s.id] == here) && !slices.Contains(s.node.Identity().Untrusted, s.id) {
			c.good[s.id], s.dir.isImage = here, false
		}
	}
	w.endRollbacks(c)
	for _, id := range voters(c.members) {
		if c.isUndisturbed && !c.leaderLeaves && w.isCalm() && !w.mayBeForked(c) && slices.Contains(served, id) && !slices.Contains(c.serving, id) {
			w.Violate(noWorse, "a request cuts off a voter", "server %d. %s", id, w.describeServers())
		}
	}
}

// checkResult checks that a request without competition was accepted if it is routine, and has its
// effect if it was accepted.
func (w *raftWorld) checkResult(r *request, before, members []raft.Member) {
	switch {
	case r.err != nil && r.isRoutine:
		w.Violate(procedures, "a right request fails", "%s: %v", r.text, r.err)
	case errors.Is(r.err, raft.ErrMembers) && !slices.Equal(before, members) &&
		!w.except("a rejected promotion leaves a learner", errors.Is(r.err, raft.ErrNoMajority)):
		w.Violate(procedures, "a rejected request has an effect", "%s: %v, and the members are %v", r.text, r.err, members)
	case r.err == nil && r.member.ID != 0 && !slices.ContainsFunc(members, func(m raft.Member) bool { return r.isDone(m, before) }),
		r.err == nil && r.demotes && !slices.ContainsFunc(members, func(m raft.Member) bool { return m.ID == r.leaves && m.Learner }):
		w.Violate(procedures, "an accepted request has no effect", "%s, and the members are %v", r.text, members)
	}
}

func (w *raftWorld) expectsIdentityError(s *server) bool {
	isOwn := s.dir.owner == s.id || s.dir.owner == 0
	return !isOwn || s.metForeign || w.except("an empty server was bootstrapped with other members", s.dir.cluster == nil && w.isMisconfigured(s))
}

// isMisconfigured reports whether a server's Bootstrap is wrong for a cluster that it names, or that
// names it: the IDs and roles are neither that cluster's initial ones, nor those of its present
// members including the server.
func (w *raftWorld) isMisconfigured(s *server) bool {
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
