package model

import (
	"slices"

	"pontoon.dev/go-shim/raft"
)

// cluster is the model of one cluster: what its clients were told, and what the operator did to it.
type cluster struct {
	id             uint64
	home           *host         // where it was created
	initial        []raft.Member // the Bootstrap that created it, or nil
	isDerived      bool          // it was recovered or restored
	origin         *cluster      // whose writes it then ended with, or nil if that is not known
	inherited      int           // the number of writes that it then had
	wasRolledBack  bool          // and that may have gone undetected
	isForkPossible bool          // see mayBeForked
	hadOldDisk     bool          // a member has returned to a disk that had been replaced
	rollbacks      []rollback

	acknowledged   []string
	history        []string             // the longest list of writes that one of its servers has applied
	rejected       []string             // the writes that Propose said would not be committed
	kept           []string             // the writes that some directory must still have
	knownCommitted []string             // the writes that some directory knew to be committed at the last check
	given          map[raft.Member]bool // the addresses that the operator has given it
	removed        map[uint64]bool

	// These describe the last time that it acknowledged a write.
	members []raft.Member
	next    []raft.Member        // the members at the write that settle has just made
	writer  *server              // the leader that has acknowledged that write
	good    map[uint64]placement // the members that were up to date and admitted
	serving []uint64             // the voters that had that write

	// These describe the steps since the last attempt to write.
	isServing     bool // that attempt succeeded
	isUndisturbed bool // and since then there were only requests without force
	leaderLeaves  bool // one of which asked the leader to leave

	// These describe the steps since it last acknowledged a write.
	isChanging bool       // they may have changed its members
	unsettled  []*request // with package raft
	removals   []*host    // with package cluster
}

// placement is where a member runs, and on which data.
type placement struct {
	host uint64
	dir  *directory
}

func (w *world) newCluster(id uint64, home *host) *cluster {
	c := &cluster{id: id, home: home, initial: home.bootstrap, given: map[raft.Member]bool{}, removed: map[uint64]bool{}, good: map[uint64]placement{}}
	w.clusters = append(w.clusters, c)
	return c
}

// derive adds the cluster of a recovered or restored directory, which must have these writes, and starts it.
func (w *world) derive(h *host, writes []string) {
	c := w.newCluster(0, h)
	c.initial, c.isDerived, c.acknowledged, c.kept = nil, true, writes, slices.Clone(writes)
	c.origin = h.dir.lastWriter()
	h.dir.cluster, h.dir.isFounder, h.dir.isRewritten, h.dir.applied = c, true, false, common(h.dir.applied, writes)
	w.forfeit()
	w.driver.start(h)
	if h.server != nil {
		c.id = h.server.node.Identity().Cluster
	}
	stored, _, _ := h.dir.writes()
	c.inherited = len(stored)
	w.checkRanking(c.origin)
	self := raft.Member{ID: h.id, Address: h.address}
	c.members, c.given[self], c.good[h.id] = []raft.Member{self}, true, placement{h.number, h.dir}
}

// identify returns the cluster that a server says it belongs to, or nil.
func (w *world) identify(s *server) *cluster {
	id, dir := s.node.Identity().Cluster, s.dir
	at := slices.IndexFunc(w.clusters, func(c *cluster) bool { return c.id == id })
	switch {
	case id == 0 || !dir.hasData.Load():
	case dir.cluster != nil:
		if at < 0 || dir.cluster != w.clusters[at] {
			w.Violate(separateCopy, "a directory has the ID of another cluster", "%v", s.host)
		}
	case at >= 0:
		dir.cluster = w.clusters[at]
	case w.licenses == 0:
		w.Violate(oneCluster, "a second cluster exists", "at %v", s.host)
		fallthrough
	default:
		dir.cluster, w.licenses = w.newCluster(id, s.host), max(w.licenses-1, 0)
	}
	return dir.cluster
}

func hasID(members []raft.Member, id uint64) bool {
	return slices.ContainsFunc(members, func(m raft.Member) bool { return m.ID == id })
}

func voters(members []raft.Member) (ids []uint64) {
	for _, m := range members {
		if !m.Learner {
			ids = append(ids, m.ID)
		}
	}
	return ids
}

// goodServer returns a member if it runs without a fault of its disk, where it was last seen up to date.
func (w *world) goodServer(c *cluster, id uint64) *server {
	p := c.good[id]
	if p.dir == nil || p.dir.cluster != c || p.dir.isDamaged {
		return nil
	}
	if s := w.hosts[p.host-1].server; s != nil && s.dir == p.dir && s.id == id && !s.diskHangs {
		return s
	}
	return nil
}

// connected reports whether all servers can call each other.
func (w *world) connected(servers []*server) bool {
	for i, a := range servers {
		if a == nil || slices.ContainsFunc(servers[:i], func(b *server) bool { return !w.faults.connects(a.host, b.host) }) {
			return false
		}
	}
	return true
}

// hasMajority reports whether a majority of the voters is connected. A voter that is down is nil.
func (w *world) hasMajority(voters []*server) bool {
	for subset := range 1 << len(voters) {
		if servers := choose(voters, subset); len(servers) > len(voters)/2 && w.connected(servers) {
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

// isFaultless reports whether the cluster serves, with all its members, and nothing has happened since.
func (w *world) isFaultless(c *cluster) bool {
	return c.isUndisturbed && len(c.unsettled) == 0 && !w.mayBeForked(c) && w.isCalm() &&
		!slices.ContainsFunc(c.members, func(m raft.Member) bool { return w.goodServer(c, m.ID) == nil })
}

// isCalm reports whether the network and the disks of all running servers work.
func (w *world) isCalm() bool {
	servers := w.running()
	return !w.faults.isLossy && w.connected(servers) && !slices.ContainsFunc(servers, func(s *server) bool { return s.diskHangs })
}

// allRun reports whether nothing is broken, and every member runs at its address, on the
// cluster's storage or an empty one.
func (w *world) allRun(c *cluster) bool {
	return w.isCalm() && !slices.ContainsFunc(c.members, func(m raft.Member) bool {
		return !slices.ContainsFunc(w.running(), func(s *server) bool { return s.isMember(c, m) })
	})
}

func (s *server) isMember(c *cluster, m raft.Member) bool {
	return m.ID == s.id && m.Address == s.host.address && !s.dir.isDamaged && (s.dir.cluster == c || s.dir.cluster == nil)
}
