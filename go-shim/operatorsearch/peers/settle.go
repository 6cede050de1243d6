package peers

import (
	"context"
	"errors"
	"slices"
	"time"

	"pontoon.dev/go-shim/cluster"
	"pontoon.dev/go-shim/operatorsearch/internal/search"
	"pontoon.dev/go-shim/raft"
)

// settle waits for the requests, writes to every cluster, lets the servers find their places, and
// checks the properties.
func (w *world) settle() {
	w.requests.Wait()
	w.identifyAll()
	for _, outcome := range w.outcomes {
		outcome()
	}
	w.outcomes = nil
	duties := map[*model]string{}
	for _, c := range w.clusters {
		if duty := w.dutyToServe(c); duty != "" {
			duties[c] = duty
			w.Count("check 1: a cluster must serve")
		}
	}
	leaders := w.writeToAll(duties)
	if w.awaitPlaces(leaders) { // the members may have changed by themselves
		clear(duties)
		for c := range leaders {
			duties[c] = "a change that the servers make ends the service"
		}
		leaders = w.writeToAll(duties)
	}
	for _, c := range w.clusters {
		leader := leaders[c]
		if leader != nil {
			w.observe(c, leader.members())
		} else if c.isUndisturbed {
			w.Note("the cluster of %v does not serve", c.home)
		}
		c.isUndisturbed, c.leaderLeaves = leader != nil, false
	}
	w.checkHealth()
}

// writeToAll tries a write in every cluster, and returns the leaders that have acknowledged one.
func (w *world) writeToAll(duties map[*model]string) map[*model]*server {
	leaders, began := map[*model]*server{}, time.Now()
	search.Eventually(longWait, timeout/8, func() bool {
		for _, s := range w.running() {
			if w.identify(s); s.Err() != nil {
				w.kill(s.host)
			} else if c := s.dir.cluster; c != nil && leaders[c] == nil && s.State().Role == raft.Leader && w.write(s) {
				leaders[c] = s
			}
		}
		return !slices.ContainsFunc(w.clusters, func(c *model) bool {
			return leaders[c] == nil && (duties[c] != "" || len(w.serversOf(c)) > 0 && time.Since(began) < 2*timeout)
		})
	})
	for _, c := range w.clusters {
		if duty := duties[c]; duty != "" && leaders[c] == nil && !w.except("servers exit because of another cluster", w.hasRival(c.home) && w.dutyToServe(c) == "") {
			w.Violate(noWorse, duty, "%s", w.describeServers())
		}
	}
	return leaders
}

// write reports whether a leader acknowledges a write. It must then have all earlier ones.
func (w *world) write(s *server) bool {
	c, write := s.dir.cluster, w.newWrite()
	if search.Within(2*timeout, func(ctx context.Context) error { return s.propose(ctx, write) }) != nil {
		return false
	}
	w.Count("check 3: the acknowledged writes")
	if lost := search.Missing(c.acknowledged, s.fsm.state()); len(lost) > 0 {
		w.Violate(lastCopy, "a leader serves without acknowledged writes", "%v lacks %v", s.host, lost)
	}
	c.acknowledged = append(c.acknowledged, write)
	return true
}

// awaitPlaces waits until each server that can reach a serving cluster is a healthy voter with all writes,
// or knows that it was removed. It reports whether the members may have changed since the leaders' writes.
func (w *world) awaitPlaces(leaders map[*model]*server) (mayHaveChanged bool) {
	var late *server
	began := time.Now()
	search.Eventually(longWait, timeout/8, func() bool {
		w.identifyAll()
		isBusy := false
		late = nil
		for c, leader := range leaders {
			members := leader.members()
			mayHaveChanged = mayHaveChanged || !slices.Equal(members, c.members)
			for _, h := range w.site(c.home) {
				if s := h.server; s != nil && (s.dir.cluster == c || s.dir.cluster == nil) && !w.hasPlace(s, c, members) {
					isBusy, mayHaveChanged = true, mayHaveChanged || !slices.ContainsFunc(members, s.isVoter)
					if w.canFind(s, c, members) {
						late = s
					}
				}
			}
			isBusy = isBusy || !slices.Equal(members, c.members) && slices.ContainsFunc(members, func(m raft.Member) bool { return m.Learner })
		}
		return late == nil && (!isBusy || time.Since(began) > 2*timeout)
	})
	if late != nil {
		w.Violate(procedures, "a server does not find its place", "%v: %s", late.host, w.describeServers())
	}
	return mayHaveChanged
}

func (s *server) isVoter(m raft.Member) bool { return m.ID == s.dir.id && !m.Learner }

func (w *world) hasPlace(s *server, c *model, members []raft.Member) bool {
	health := w.library.health(s.Server)
	here := slices.DeleteFunc(slices.Clone(members), func(m raft.Member) bool { return m.Address != s.host.address })
	if !slices.ContainsFunc(here, func(m raft.Member) bool { return m.ID == s.dir.id }) {
		return errors.Is(health, cluster.ErrRemoved) || s.Err() != nil
	}
	return len(here) == 1 && s.isVoter(here[0]) && search.CanServe(health) && len(search.Missing(c.acknowledged, s.fsm.state())) == 0
}

// canFind reports whether nothing keeps a server from a serving cluster: it has a member's address, or
// one of its peers is a member that runs.
func (w *world) canFind(s *server, c *model, members []raft.Member) bool {
	isKnown := func(m raft.Member) bool {
		h := w.hostAt(m.Address)
		return h == s.host && (m.ID == s.dir.id || !s.dir.hasData.Load()) || slices.Contains(s.host.peers, h) && h.server != nil && h.server.isVoter(m)
	}
	isRival := func(h *host) bool {
		return h.server != nil && h.dir.cluster != c && h.dir.hasData.Load() && (h.dir.cluster != nil || w.hasRival(h))
	}
	return w.isCalm() && s.Err() == nil && slices.ContainsFunc(members, isKnown) &&
		!w.except("an empty server has two clusters to choose from", s.dir.cluster == nil && slices.ContainsFunc(w.site(s.host), isRival))
}
