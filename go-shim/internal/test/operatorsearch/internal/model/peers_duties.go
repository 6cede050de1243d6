package model

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	peers "pontoon.dev/go-shim/cluster"
	"pontoon.dev/go-shim/raft"
)

// checkServer checks that a server has no member of another cluster, and no replica as a voter.
func (w *peersWorld) checkServer(s *server) {
	w.checkReplicas(s)
	w.checkHeld(s)
	for _, m := range s.members() {
		isForeign := func(d *directory) bool { return d.owner == m.ID && d.cluster != nil && d.cluster != s.dir.cluster }
		isOwn := func(d *directory) bool { return d.owner == m.ID && d.cluster == s.dir.cluster }
		if m.Address == "" || s.dir.cluster == nil { // a server that replays a recovered log has the old IDs, but cannot reach them
			continue
		}
		if w.hostAt(m.Address).isCopy() != s.host.isCopy() || !m.Learner && slices.ContainsFunc(w.directories, isForeign) && !slices.ContainsFunc(w.directories, isOwn) {
			w.Violate(separateCopy, "a cluster names a server of another", "%v names %v", s.host, m)
		}
	}
}

// hasRival reports whether several clusters were created on the hosts of h's site.
func (w *peersWorld) hasRival(h *host) bool {
	return len(slices.DeleteFunc(slices.Clone(w.clusters), func(c *cluster) bool { return c.home.isCopy() != h.isCopy() })) > 1
}

func (w *peersWorld) expectsIdentityError(s *server) bool { return w.hasRival(s.host) }

func (w *peersWorld) excuses(c *cluster) bool {
	_, isStillDue := w.dutyToServe(c)
	return w.except("servers exit because of another cluster", w.hasRival(c.home) && !isStillDue)
}

func (w *peersWorld) dutyToServe(c *cluster) (violation, bool) {
	if w.except("a new cluster waits for its peers", w.mayWait(c)) {
		return violation{}, false
	}
	if c.isUndisturbed && !w.except("the leader leaves, and a link between the others is broken", c.leaderLeaves && !w.isCalm()) {
		return violation{noWorse, "a request ends the service"}, true
	}
	// The voter at an address is the one that was seen there, a directory that has run there since, or none.
	var certain, uncertain, seen []*server // nil stands for a voter that is down
	for _, h := range w.site(c.home) {
		var voter *directory
		var successors []*directory
		for _, d := range w.directories {
			switch {
			case d.host != h || d.cluster != c && (d.cluster != nil || !d.hasData.Load()):
			case slices.Contains(voters(c.members), d.owner):
				voter = d
			case d.hasRun && !c.removed[d.owner]:
				successors = append(successors, d)
			}
		}
		live := func(dirs ...*directory) *server {
			if len(dirs) == 1 && h.server != nil && h.server.dir == dirs[0] && h.server.node.Err() == nil && !h.server.diskHangs {
				return h.server
			}
			return nil
		}
		switch {
		case voter != nil && len(successors) == 0 && !slices.Contains(c.removals, h):
			certain = append(certain, live(voter))
		case voter != nil:
			uncertain = append(uncertain, live(append(successors, voter)...))
		case slices.ContainsFunc(successors, func(d *directory) bool { return !w.roles.isReplica(h, d) }):
			uncertain = append(uncertain, live(successors...))
		}
		if voter != nil {
			seen = append(seen, live(voter))
		}
	}
	c.isChanging = len(uncertain) > 0
	for subset := range 1 << len(uncertain) {
		if voters := append(choose(uncertain, subset), certain...); len(voters) > 0 && !w.hasMajority(voters) {
			w.except("a fault interrupts a change of the members", w.hasMajority(seen))
			return violation{}, false
		}
	}
	return violation{noWorse, "an intact, connected majority does not serve"}, len(c.members) > 0
}

// await also lets the servers find their places. If that may have changed the members, it writes again.
func (w *peersWorld) await(duties map[*cluster]violation) map[*cluster]string {
	mayHaveChanged := false
	written := w.awaitWrites(duties, func(s *server, written map[*cluster]string) (isBehind, isDue bool) {
		w.checkApplied(s)
		w.checkServer(s)
		for c := range written {
			if members := c.writer.members(); slices.Contains(w.site(c.home), s.host) && (s.dir.cluster == c || s.dir.cluster == nil) {
				isNew, hasPlace := !slices.Equal(members, c.members), w.hasPlace(s, c, members)
				mayHaveChanged = mayHaveChanged || isNew || !hasPlace && !slices.ContainsFunc(members, s.hasRole)
				isBehind = isBehind || !hasPlace || isNew && len(voters(members)) < len(members)
				isDue = isDue || !hasPlace && w.canFind(s, c, members)
			}
		}
		return isBehind, isDue
	})
	if !mayHaveChanged {
		return written
	}
	clear(duties)
	for c := range written {
		duties[c] = violation{noWorse, "a change that the servers make ends the service"}
	}
	return w.awaitWrites(duties, func(*server, map[*cluster]string) (isBehind, isDue bool) { return false, false })
}

func (w *peersWorld) observe(c *cluster, write string) {
	if write == "" {
		return
	}
	for _, m := range c.members {
		if !m.Learner && !hasID(c.next, m.ID) && !w.mayBeRemoved[w.hostAt(m.Address)] {
			w.Violate(lastCopy, "a voter is removed without a command", "%v", m)
		}
	}
	c.members, c.removals = c.next, nil
	for _, d := range w.directories {
		if d.host != nil && (d.cluster == c || d.cluster == nil && !w.hasRival(d.host)) {
			d.hasRun, c.good[d.owner] = d.host.server != nil && d.host.server.dir == d, placement{d.host.number, d}
		}
	}
}

func (s *server) isVoter(m raft.Member) bool { return m.ID == s.dir.owner && !m.Learner }

// hasPlace reports whether a server is the one healthy member at its socket and has all writes, knows that it was
// removed, or names the member for whose removal it waits.
func (w *peersWorld) hasPlace(s *server, c *cluster, members []raft.Member) bool {
	health := s.health()
	here := slices.DeleteFunc(slices.Clone(members), func(m raft.Member) bool { return w.hostAt(m.Address) != s.host })
	isAwaited := func(m raft.Member) bool {
		return m.ID != s.id && strings.Contains(fmt.Sprint(health), fmt.Sprint("RAFT REMOVE ", m.ID))
	}
	if slices.ContainsFunc(here, isAwaited) {
		return true
	}
	if !hasID(here, s.id) {
		return errors.Is(health, peers.ErrRemoved) || s.node.Err() != nil
	}
	return len(here) == 1 && s.hasRole(here[0]) && canServe(health) && len(missing(c.acknowledged, s.writes())) == 0
}

// canFind reports whether nothing keeps a server from a serving cluster: it has a member's address, one
// of its peers is a member that runs, or it is empty and on the cluster's list.
func (w *peersWorld) canFind(s *server, c *cluster, members []raft.Member) bool {
	isKnown := func(m raft.Member) bool {
		h := w.hostAt(m.Address)
		return h == s.host && (m.ID == s.id || !s.dir.hasData.Load()) || slices.Contains(s.host.peers, h) && h.server != nil && h.server.isVoter(m)
	}
	isRival := func(h *host) bool {
		return h.server != nil && h.dir.cluster != c && h.dir.hasData.Load() && (h.dir.cluster != nil || w.hasRival(h))
	}
	isListed := !s.dir.hasData.Load() && slices.Contains(c.home.peers, s.host)
	return w.isCalm() && s.node.Err() == nil && (isListed || slices.ContainsFunc(members, isKnown)) &&
		!w.except("an empty server has two clusters to choose from", s.dir.cluster == nil && slices.ContainsFunc(w.site(s.host), isRival))
}
