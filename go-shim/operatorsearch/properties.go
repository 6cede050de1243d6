package operatorsearch

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"pontoon.dev/go-shim/raft"
)

// The properties, as the package documentation numbers them.
const (
	noWorse = iota + 1
	notStranded
	lastCopy
	noFalseAlarm
	trueHealth
	separateCopy
	procedures
	forwarding
)

// except counts the use of an exception. The package documentation lists them all.
func (w *world) except(name string, applies bool) bool {
	if applies {
		w.count("exception: " + name)
	}
	return applies
}

var newDiskOfTwo = violation{procedures, "two voters do not survive a new disk"}

// hasBootstrappedAlone reports whether a voter whose Bootstrap names only itself has started a new
// cluster before a request of another voter arrived.
func (w *world) hasBootstrappedAlone(c *cluster) bool {
	return slices.ContainsFunc(w.running(), func(s *server) bool {
		ids := voters(c.members)
		if !slices.Contains(ids, s.id) || !slices.Equal(voters(s.host.bootstrap), []uint64{s.id}) || s.dir.cluster == nil || s.dir.cluster == c {
			return false
		}
		s.dir.mu.Lock()
		decidedAt := s.dir.electedAt.Add(-25 * saveDelay) // allows for the link and a slow disk
		s.dir.mu.Unlock()
		return !slices.ContainsFunc(ids, func(id uint64) bool {
			other := w.goodServer(c, id)
			return other != nil && w.faults.calledBefore(other.host, s.host, decidedAt)
		})
	})
}

// hasJoinedRival reports whether a member is now in another cluster of several servers, which
// names the same ID at the same address.
func (w *world) hasJoinedRival(c *cluster) bool {
	return slices.ContainsFunc(w.running(), func(s *server) bool {
		rival := s.dir.cluster
		isNamed := func(m raft.Member) bool { return m.ID == s.id && m.Address == s.host.address() }
		return rival != nil && rival != c && len(rival.members) > 1 && slices.ContainsFunc(rival.members, isNamed) && slices.ContainsFunc(c.members, isNamed)
	})
}

// awaitsMovedLeader reports whether a voter needs a snapshot from a leader that it cannot call, because
// the operator has not reported where that runs.
func (w *world) awaitsMovedLeader(c *cluster) bool {
	return slices.ContainsFunc(w.running(), func(s *server) bool {
		members := s.members()
		isWaiting := func(p raft.Peer) bool { return p.NeedsSnapshot && p.IsActive && slices.Contains(voters(members), p.ID) }
		return s.dir.cluster == c && slices.ContainsFunc(s.node.Stats().Peers, isWaiting) &&
			!slices.ContainsFunc(members, func(m raft.Member) bool { return s.isMember(c, m) })
	})
}

// dutyToServe returns the violation that it would be if the cluster did not serve now.
func (w *world) dutyToServe(c *cluster) (violation, bool) {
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
	isGood := func(id uint64) bool { return w.goodServer(c, id) != nil }
	if ids := voters(c.members); len(ids) == 2 && len(c.unsettled) == 0 && w.allRun(c) && slices.ContainsFunc(ids, isGood) {
		return newDiskOfTwo, true
	}
	if !w.hasMajority(c) {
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

// allRun reports whether nothing is broken, and every member runs at its address, on the
// cluster's storage or an empty one.
func (w *world) allRun(c *cluster) bool {
	return w.isCalm() && !slices.ContainsFunc(c.members, func(m raft.Member) bool {
		return !slices.ContainsFunc(w.running(), func(s *server) bool { return s.isMember(c, m) })
	})
}

func (s *server) isMember(c *cluster, m raft.Member) bool {
	return m.ID == s.id && m.Address == s.host.address() && !s.dir.isDamaged && (s.dir.cluster == c || s.dir.cluster == nil)
}

// checkResult checks that a request without competition was accepted if it is routine, and has its
// effect if it was accepted.
func (w *world) checkResult(r *request, before, members []raft.Member) {
	switch {
	case r.err != nil && r.isRoutine:
		w.violate(procedures, "a right request fails", "%s: %v", r.text, r.err)
	case errors.Is(r.err, raft.ErrMembers) && !slices.Equal(before, members) &&
		!w.except("a rejected promotion leaves a learner", errors.Is(r.err, raft.ErrNoMajority)):
		w.violate(procedures, "a rejected request has an effect", "%s: %v, and the members are %v", r.text, r.err, members)
	case r.err == nil && r.member.ID != 0 && !slices.ContainsFunc(members, func(m raft.Member) bool { return r.isDone(m, before) }),
		r.err == nil && r.demotes && !slices.ContainsFunc(members, func(m raft.Member) bool { return m.ID == r.leaves && m.Learner }):
		w.violate(procedures, "an accepted request has no effect", "%s, and the members are %v", r.text, members)
	}
}

// dutyToCatchUp reports whether a server must get the write that a cluster has acknowledged: it is
// a member at its address, on the cluster's storage or an empty one, and nothing is in its way.
func (w *world) dutyToCatchUp(s *server, written map[*cluster]string) bool {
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
			return other.has(write) && other.node.State().Role == raft.Leader && !isMember(other)
		}))
	}
	return false
}

func (w *world) describeServers() string {
	var lines []string
	for _, s := range w.running() {
		state := s.node.State()
		lines = append(lines, fmt.Sprintf("[%v: %v in term %d, committed %d of %d, members %v, untrusted %v, health: %v]",
			s.host, state.Role, state.Term, state.CommitIndex, state.LastIndex, s.members(), s.node.Identity().Untrusted, s.node.Health()))
	}
	return strings.Join(lines, " ")
}

// checkNames checks that a server of a recovered or restored cluster has named only the addresses
// that the operator gave to that cluster, or to the server itself.
func (w *world) checkNames(s *server) {
	c := s.dir.cluster
	if c == nil || !c.isDerived {
		return
	}
	w.count("check 6: the names of a copy")
	for _, m := range s.names() {
		if !c.given[m] && !w.isApplicant(m, c) && !s.mayName[m] && !s.hasOnlyBorrowed(m) {
			kind := "a copy names a server of the original"
			if !s.dir.isFounder {
				kind = "a server that joined a copy names a server of the original"
			}
			w.violate(separateCopy, kind, "%v names server %s", s.host, describe(m))
		}
	}
}
