package model

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"pontoon.dev/go-shim/internal/test/operatorsearch/internal/search"
	"pontoon.dev/go-shim/raft"
)

// roles says which hosts have the options Learner and AvoidLeadership.
type roles struct {
	areDrawn           bool
	replicas, avoiders hostSet
}

// hostSet has a bit for each of the hosts 1 to 5. The later hosts repeat that pattern.
type hostSet int

const hostSetBits = firstCopyHost - 1

func (set hostSet) has(h *host) bool { return set>>((h.number-1)%hostSetBits)&1 == 1 }

// The forms of the words that a plan with roles adds to its setup.
const avoidersWord, replicasWord = "avoid=%b", "replicas=%b"

// RaftWithRoles is like Raft, but some hosts avoid leadership. Its seeds give other plans.
func RaftWithRoles() search.Mode { return withHostSet(Raft(), avoidersWord, 1) }

// PeersWithRoles is like Peers, but some hosts avoid leadership, and some are read replicas.
func PeersWithRoles() search.Mode { return withBothRoles(Peers()) }

func withBothRoles(mode search.Mode) search.Mode {
	return withHostSet(withHostSet(mode, avoidersWord, 1), replicasWord, 2) // host 1 must be able to run init
}

// withHostSet adds a word to the setup, which is a set whose number is a multiple of stride.
func withHostSet(mode search.Mode, word string, stride int) search.Mode {
	var choices []string
	for i := range 1 << hostSetBits {
		set := (11*i + 5) * stride % (1 << hostSetBits) // the first choices are the likeliest, so they are mixed
		choices = append(choices, fmt.Sprintf(word, set))
	}
	mode.Setup = append(slices.Clone(mode.Setup), choices)
	mode.Dir = "go-shim/internal/test/operatorsearch/roles"
	return mode
}

func rolesOf(p search.Plan) (r roles) {
	for _, word := range p.Setup {
		for form, set := range map[string]*hostSet{avoidersWord: &r.avoiders, replicasWord: &r.replicas} {
			if _, err := fmt.Sscanf(word, form, set); err == nil {
				r.areDrawn = true
			}
		}
	}
	return r
}

// isReplica reports whether a directory runs with the option Learner on a host. As the manual says, the
// operator leaves it off for a recovered or restored directory.
func (r roles) isReplica(h *host, dir *directory) bool {
	return r.replicas.has(h) && h.number != hostCount && !dir.isFounder
}

func (s *server) isReplica() bool { return s.dir.world.roles.isReplica(s.host, s.dir) }

// hasRole reports whether m is this server, in the role that its options ask for.
func (s *server) hasRole(m raft.Member) bool {
	return m.ID == s.dir.owner && m.Learner == s.isReplica()
}

// checkReplicas checks that a server counts no replica of its cluster as a voter.
func (w *world) checkReplicas(s *server) {
	for _, h := range w.hosts {
		if h.dir == nil || !w.roles.isReplica(h, h.dir) || h.dir.cluster == nil || h.dir.cluster != s.dir.cluster {
			continue
		}
		w.Count("check 7: a replica has no vote")
		if slices.Contains(voters(s.members()), h.dir.owner) {
			w.Violate(procedures, "a replica has a vote", "%v counts %v", s.host, h)
		}
	}
}

// restTimeouts is for how many election timeouts the leaders must stay the same. It exceeds a leader's
// first wait between two offers to one voter.
const restTimeouts = 8

// checkLeadershipSettles waits until the leaders stay the same, and checks that they are the right ones.
func (w *world) checkLeadershipSettles() {
	if !w.roles.areDrawn || w.faults.isLossy { // lost messages cause elections
		return
	}
	w.Count("check 7: leadership settles")
	var terms map[*server]uint64
	var changedAt time.Time
	isAtRest := func() bool {
		if now := w.leaderTerms(); terms == nil || !maps.Equal(now, terms) {
			terms, changedAt = now, time.Now()
		}
		return time.Since(changedAt) >= restTimeouts*w.timeout
	}
	isSettled := func() bool { return isAtRest() && !slices.ContainsFunc(w.running(), w.leadsNeedlessly) }
	switch {
	case search.Eventually(w.longWait, w.poll, isSettled):
	case isAtRest():
		w.Violate(procedures, "a server that avoids leadership keeps it", "%s", w.describeServers())
	default:
		w.Violate(procedures, "leadership does not settle", "%s", w.describeServers())
	}
}

func (w *world) leaderTerms() map[*server]uint64 {
	terms := map[*server]uint64{}
	for _, s := range w.running() {
		if state := s.node.State(); state.Role == raft.Leader {
			terms[s] = state.Term
		}
	}
	return terms
}

// leadsNeedlessly reports whether a leader avoids leadership, and has a healthy voter without that option.
func (w *world) leadsNeedlessly(leader *server) bool {
	if !leader.isLeader() || !w.roles.avoiders.has(leader.host) || !w.isCalm() {
		return false
	}
	return slices.ContainsFunc(w.running(), func(s *server) bool {
		isItsVoter := w.identify(s) == w.identify(leader) && slices.Contains(voters(leader.members()), s.id)
		return isItsVoter && !w.roles.avoiders.has(s.host) && s.health() == nil
	})
}
