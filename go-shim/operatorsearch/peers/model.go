package peers

import (
	"math/bits"
	"slices"

	"pontoon.dev/go-shim/raft"
)

// model is what the clients of one cluster were told, and what the operator did to it.
type model struct {
	id           uint64 // 0 until its first server reports it
	home         *host  // where it was created
	acknowledged []string
	history      []string // the longest list of writes that one of its servers has applied

	members  []raft.Member // when it last served
	former   map[uint64]bool
	removals []*host // requested since then

	isUndisturbed bool // it served at the last attempt, and since then there were only unforced requests
	leaderLeaves  bool // one of which asked the leader to leave
}

func (w *world) newCluster(first *directory, home *host) *model {
	c := &model{home: home, former: map[uint64]bool{}, members: []raft.Member{{ID: first.id, Address: home.address}}}
	w.clusters, first.cluster = append(w.clusters, c), c
	return c
}

func (w *world) identifyAll() {
	for _, s := range w.running() {
		w.identify(s)
	}
}

// identify notes the cluster that a server says it belongs to, and checks that it fits there.
func (w *world) identify(s *server) {
	id, dir := s.Identity().Cluster, s.dir
	for _, first := range w.running() { // a recovered or restored server says which cluster is its own
		if c := first.dir.cluster; c != nil && c.id == 0 {
			c.id = first.Identity().Cluster
		}
	}
	at := slices.IndexFunc(w.clusters, func(c *model) bool { return c.id == id })
	switch {
	case id == 0 || !dir.hasData.Load():
		return
	case dir.cluster != nil && (dir.cluster.id != id || dir.cluster != w.clusters[at]):
		w.Violate(separateCopy, "a directory has the ID of another cluster", "%v", s.host)
		return
	case at >= 0:
		dir.cluster = w.clusters[at]
	default:
		c := w.newCluster(dir, s.host)
		if c.id, c.members, w.licenses = id, nil, w.licenses-1; w.licenses < 0 {
			w.licenses = 0
			w.Violate(oneCluster, "a second cluster exists", "at %v", s.host)
		}
	}
	c := dir.cluster
	if writes := s.fsm.state(); !agree(writes, c.history) {
		w.Violate(lastCopy, "two servers apply different writes", "%v has %v, another had %v", s.host, writes, c.history)
	} else if len(writes) > len(c.history) {
		c.history = writes
	}
	for _, m := range s.members() {
		isForeign := func(d *directory) bool { return d.id == m.ID && d.cluster != nil && d.cluster != c }
		isOwn := func(d *directory) bool { return d.id == m.ID && d.cluster == c }
		if m.Address == "" { // a server that replays a recovered log has the old IDs, but cannot reach them
			continue
		}
		if w.hostAt(m.Address).isCopy() != s.host.isCopy() || !m.Learner && slices.ContainsFunc(w.directories, isForeign) && !slices.ContainsFunc(w.directories, isOwn) {
			w.Violate(separateCopy, "a cluster names a server of another", "%v names %v", s.host, m)
		}
	}
}

// hasRival reports whether several clusters were created on the hosts of h's site.
func (w *world) hasRival(h *host) bool {
	return len(slices.DeleteFunc(slices.Clone(w.clusters), func(c *model) bool { return c.home.isCopy() != h.isCopy() })) > 1
}

func (c *model) member(id uint64) (raft.Member, bool) {
	if at := slices.IndexFunc(c.members, func(m raft.Member) bool { return m.ID == id }); at >= 0 {
		return c.members[at], true
	}
	return raft.Member{}, false
}

func (w *world) serversOf(c *model) []*server {
	return slices.DeleteFunc(w.running(), func(s *server) bool { return s.dir.cluster != c })
}

// dutyToServe returns the kind of violation that it would be if the cluster did not serve now, or "".
func (w *world) dutyToServe(c *model) string {
	if c.isUndisturbed && !w.except("the leader leaves, and a link between the others is broken", c.leaderLeaves && !w.isCalm()) {
		return "a request ends the service"
	}
	// The voter at an address is the one that was seen there, a directory that has run there since, or none.
	var certain, uncertain []*server // nil stands for a voter that is down
	var seen []*server
	for _, h := range w.site(c.home) {
		var voter *directory
		var successors []*directory
		for _, d := range w.directories {
			m, isMember := c.member(d.id)
			switch {
			case d.host != h || d.cluster != c && (d.cluster != nil || !d.hasData.Load()):
			case isMember && !m.Learner:
				voter = d
			case d.hasRun && !c.former[d.id]:
				successors = append(successors, d)
			}
		}
		live := func(dirs ...*directory) *server {
			if len(dirs) == 1 && h.server != nil && h.server.dir == dirs[0] && h.server.Err() == nil {
				return h.server
			}
			return nil
		}
		switch {
		case voter != nil && len(successors) == 0 && !slices.Contains(c.removals, h):
			certain = append(certain, live(voter))
		case voter != nil:
			uncertain = append(uncertain, live(append(successors, voter)...))
		case len(successors) > 0:
			uncertain = append(uncertain, live(successors...))
		}
		if voter != nil {
			seen = append(seen, live(voter))
		}
	}
	for subset := range 1 << len(uncertain) {
		if voters := append(choose(uncertain, subset), certain...); len(voters) > 0 && !w.hasMajority(voters) {
			w.except("a fault interrupts a change of the members", w.hasMajority(seen))
			return ""
		}
	}
	if len(c.members) == 0 {
		return ""
	}
	return "an intact, connected majority does not serve"
}

// hasMajority reports whether a majority of the voters runs and is connected.
func (w *world) hasMajority(voters []*server) bool {
	for subset := range 1 << len(voters) {
		if servers := choose(voters, subset); bits.OnesCount(uint(subset)) > len(voters)/2 && !slices.Contains(servers, nil) && w.connected(servers) {
			return true
		}
	}
	return false
}

// choose returns the servers whose bits are set.
func choose(servers []*server, subset int) (chosen []*server) {
	for i, s := range servers {
		if subset>>i&1 == 1 {
			chosen = append(chosen, s)
		}
	}
	return chosen
}

// observe notes the members of a cluster that has just acknowledged a write.
func (w *world) observe(c *model, members []raft.Member) {
	if !slices.Equal(members, c.members) {
		w.Note("the members are %v", members)
	}
	for _, m := range c.members {
		c.former[m.ID] = !slices.ContainsFunc(members, func(now raft.Member) bool { return now.ID == m.ID })
	}
	c.members, c.removals = members, nil
	for _, d := range w.directories {
		if d.host != nil && (d.cluster == c || d.cluster == nil && !w.hasRival(d.host)) {
			d.hasRun = d.host.server != nil && d.host.server.dir == d
		}
	}
}

// isFaultless reports whether a cluster serves, all its members run, and nothing has happened since.
func (w *world) isFaultless(c *model) bool {
	return c != nil && w.isSettled && c.isUndisturbed && w.isCalm() && !slices.ContainsFunc(c.members, func(m raft.Member) bool {
		s := w.hostAt(m.Address).server
		return s == nil || s.dir.cluster != c || s.dir.id != m.ID
	})
}
