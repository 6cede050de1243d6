package operatorsearch

import (
	"context"
	"maps"
	"slices"
	"testing/synctest"
	"time"

	"pontoon.dev/go-shim/raft"
)

// cluster is the model of one cluster: what its clients were told, and what the operator did to it.
type cluster struct {
	id             uint64
	initial        []raft.Member // the Bootstrap that created it, or nil
	isDerived      bool          // it was recovered or restored
	wasRolledBack  bool          // and that may have gone undetected
	isForkPossible bool          // see mayBeForked
	rollbacks      []rollback

	acknowledged   []string
	rejected       []string             // the writes that Propose said would not be committed
	kept           []string             // the writes that some directory must still have
	knownCommitted []string             // the writes that some directory knew to be committed at the last check
	given          map[raft.Member]bool // the addresses that the operator has given it
	removed        map[uint64]bool

	// These describe the last time that it acknowledged a write.
	members []raft.Member
	next    []raft.Member        // the members at the write that settle has just made
	good    map[uint64]placement // the members that were up to date and admitted
	serving []uint64             // the voters that had that write

	// These describe the steps since the last attempt to write.
	isServing     bool // that attempt succeeded
	isUndisturbed bool // and since then there were only requests without force
	leaderLeaves  bool // one of which asked the leader to leave

	unsettled []*request // the requests since it last acknowledged a write
}

// placement is where a member runs, and on which data.
type placement struct {
	host uint64
	dir  *directory
}

func (w *world) newCluster(id uint64) *cluster {
	c := &cluster{id: id, given: map[raft.Member]bool{}, removed: map[uint64]bool{}, good: map[uint64]placement{}}
	w.clusters = append(w.clusters, c)
	return c
}

// identify returns the cluster that a server says it belongs to, or nil.
func (w *world) identify(s *server) *cluster {
	id := s.node.Identity().Cluster
	if id == 0 || s.dir.cluster != nil && s.dir.cluster.id == id {
		return s.dir.cluster
	}
	if at := slices.IndexFunc(w.clusters, func(c *cluster) bool { return c.id == id }); at >= 0 {
		s.dir.cluster = w.clusters[at]
	} else {
		s.dir.cluster = w.newCluster(id)
		s.dir.cluster.initial = s.host.bootstrap
	}
	return s.dir.cluster
}

func (c *cluster) noteRequest(r *request, leader *server) {
	c.given[raft.Member{ID: r.member.ID, Address: r.member.Address}] = true
	c.unsettled = append(c.unsettled, r)
	c.isUndisturbed = c.isUndisturbed && !r.isForced
	c.leaderLeaves = c.leaderLeaves || r.leaves == leader.id
}

// noteStart withdraws the trust in a member when another storage appears with its ID. The cluster
// may then wait for a leader to admit either.
func (w *world) noteStart(h *host) {
	for _, c := range w.clusters {
		if p, ok := c.good[h.id]; ok && p.dir != h.dir && (h.dir.cluster == nil || h.dir.cluster == c) {
			c.good[h.id] = placement{}
		}
	}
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

// hasMajority reports whether a majority of the voters is good and connected.
func (w *world) hasMajority(c *cluster) bool {
	ids := voters(c.members)
	for subset := range 1 << len(ids) {
		var servers []*server
		for i, id := range ids {
			if subset>>i&1 == 1 {
				servers = append(servers, w.goodServer(c, id))
			}
		}
		if len(servers) > len(ids)/2 && w.connected(servers) {
			return true
		}
	}
	return false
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

// The limits of settle.
const (
	anElection   = 2 * electionTimeout   // for what need not happen
	aFewTimeouts = 5 * electionTimeout   // for Health to become true
	patience     = 150 * electionTimeout // for what must happen eventually
)

// settle waits for the requests, writes to every cluster, and checks all properties.
func (w *world) settle() {
	w.requests.Wait()
	for _, s := range w.running() {
		w.identify(s) // an empty server may have joined a cluster since the last look
	}
	w.noteForwarded()
	began := time.Now()
	written := map[*cluster]string{}
	duties := map[*cluster]violation{}
	for _, c := range w.clusters {
		if duty, ok := w.dutyToServe(c); ok {
			duties[c] = duty
			w.count("check 1: a cluster must serve")
		}
	}
	isLagging := func(s *server) bool { write, ok := written[s.dir.cluster]; return !ok || !s.has(write) }
	for time.Sleep(heartbeat); ; time.Sleep(heartbeat) {
		w.writeToLeaders(written)
		limit := anElection
		for c := range duties {
			if _, ok := written[c]; !ok {
				limit = patience
			}
		}
		lagging := slices.DeleteFunc(w.running(), func(s *server) bool { return !isLagging(s) && canServe(w.library.health(s.node)) })
		if slices.ContainsFunc(lagging, func(s *server) bool { return isLagging(s) && w.dutyToCatchUp(s, written) }) {
			limit = patience
		}
		if len(lagging) == 0 && limit != patience || time.Since(began) > limit {
			break
		}
	}
	for _, s := range w.running() {
		if isLagging(s) && w.dutyToCatchUp(s, written) {
			w.violate(procedures, "a member does not catch up", "%v says: %v", s.host, s.node.Health())
		}
	}
	for _, c := range w.clusters {
		write, ok := written[c]
		if duty, isDue := duties[c]; isDue && !ok &&
			!w.except("one of two voters bootstraps alone before the other reaches it", duty == newDiskOfTwo && w.hasBootstrappedAlone(c)) &&
			!w.except("voters need a snapshot from a leader that is not at its address", w.awaitsMovedLeader(c)) &&
			!w.except("an empty server joins another cluster that names it too", duty == newDiskOfTwo && w.hasJoinedRival(c)) {
			w.violate(duty.property, duty.kind, "%s", w.describeServers())
		}
		w.observe(c, write)
	}
	w.checkHealth()
	w.checkDeadEnds()
	synctest.Wait()
	w.checkDirectories()
}

// writeToLeaders tries one write in each cluster that has not acknowledged one yet.
func (w *world) writeToLeaders(written map[*cluster]string) {
	for _, s := range w.running() {
		if s.node.Err() != nil {
			w.crash(s.host)
			continue
		}
		if _, ok := written[w.identify(s)]; ok || s.node.State().Role != raft.Leader {
			continue
		}
		write := w.newWrite()
		err := within(10*electionTimeout, func(ctx context.Context) error { _, err := s.node.Propose(ctx, []byte(write)); return err })
		if c := w.identify(s); err == nil && c != nil {
			w.checkAcknowledged(c, s)
			written[c], c.acknowledged, c.kept = write, append(c.acknowledged, write), append(c.kept, write)
			members := s.members()
			if !slices.Equal(members, c.members) {
				w.note("the members at %v are %v", s.host, members)
			}
			for _, m := range c.members {
				c.removed[m.ID] = !slices.ContainsFunc(members, func(now raft.Member) bool { return now.ID == m.ID })
			}
			c.next = members
		}
	}
}

// observe updates the model of a cluster that has acknowledged this write, or none if it is empty.
func (w *world) observe(c *cluster, write string) {
	if c.isUndisturbed && len(c.unsettled) == 1 && write != "" {
		w.checkResult(c.unsettled[0], c.members, c.next)
	}
	if c.isServing && write == "" {
		w.note("cluster %d does not serve", slices.Index(w.clusters, c)+1)
	}
	wasUndisturbed := c.isUndisturbed && !c.leaderLeaves
	c.isServing, c.isUndisturbed, c.leaderLeaves = write != "", write != "", false
	if !c.isServing {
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
		if (c.members[at].Address == s.host.address() || before[s.id] == here) && !slices.Contains(s.node.Identity().Untrusted, s.id) {
			c.good[s.id], s.dir.isStale, s.dir.isImage = here, false, false
		}
	}
	w.endRollbacks(c)
	for _, id := range voters(c.members) {
		if wasUndisturbed && w.isCalm() && !w.mayBeForked(c) && slices.Contains(served, id) && !slices.Contains(c.serving, id) {
			w.violate(noWorse, "a request cuts off a voter", "server %d. %s", id, w.describeServers())
		}
	}
}
