package peers

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"pontoon.dev/go-shim/cluster"
	"pontoon.dev/go-shim/operatorsearch/internal/search"
	"pontoon.dev/go-shim/raft"
)

// action is a kind of step. One that has nothing to act on writes nothing to the transcript.
type action struct {
	name      string
	weight    int
	isRequest bool // a cluster that serves must go on serving
	do        func(*world, search.Step)
}

// The weights add up to 40.
var actions = []action{
	{"wipe", 6, false, (*world).wipe},
	{"add", 4, true, (*world).add},
	{"remove", 4, true, (*world).remove},
	{"old-disk", 3, false, (*world).mountOldDisk},
	{"kill", 4, false, (*world).killOne},
	{"init", 3, true, (*world).initialize},
	{"recover", 3, false, (*world).recover},
	{"write", 2, true, (*world).writeAnywhere},
	{"repair", 2, false, (*world).repair},
	{"restart-all", 1, false, (*world).restartAll},
	{"transfer", 1, true, (*world).transfer},
	{"misplace", 1, true, (*world).misplace},
	{"clone", 1, true, (*world).clone},
	{"delete-files", 1, false, (*world).deleteFiles},
	{"break-links", 3, false, (*world).breakLinks},
	{"break-disk", 1, false, (*world).breakDisk},
}

// add starts an empty server at a free address, or at the address of a server that is down or removed.
func (w *world) add(s search.Step) {
	hosts := w.site(w.pick(s.Who))
	for i := range hosts {
		h := hosts[(s.Which+i)%len(hosts)]
		if h.server == nil || errors.Is(h.server.Health(), cluster.ErrRemoved) {
			w.Note("start %v with an empty directory", h)
			w.mount(h, w.newDirectory())
			w.start(h)
			return
		}
	}
}

// remove removes the member at an address, through any server. One variant forces that at the leader.
func (w *world) remove(s search.Step) {
	h, at, leader := w.pick(s.Who), w.pick(s.Which).server, w.leader()
	isForced := s.How == 7 && leader != nil
	if isForced {
		at = leader
	}
	if at == nil || at.host.isCopy() != h.isCopy() {
		return
	}
	for _, c := range w.clusters { // an empty server may join any of them meanwhile
		c.removals, c.isUndisturbed = append(c.removals, h), c.isUndisturbed && !isForced
		c.leaderLeaves = c.leaderLeaves || h.server != nil && h.server.State().Role == raft.Leader
	}
	c, id := at.dir.cluster, h.dir.id
	isMember := func(id uint64) bool { _, ok := c.member(id); return ok }
	isRoutine := s.Hurry == 0 && w.isFaultless(c) && len(c.members) > 1 && isMember(id) && isMember(at.dir.id) && h.dir.cluster == c
	w.Note("at %v, remove %v; forced: %v", at.host, h, isForced)
	w.request(func(ctx context.Context) func() {
		var err error
		if isForced {
			err = at.ForceRemoveServer(ctx, id)
		} else {
			err = w.library.remove(at.Server, ctx, h.address)
		}
		w.Note("the removal of %v ends: %v", h, err)
		return func() {
			if isRoutine {
				w.Count("check 8: a removal")
				isListed := func(s *server) bool {
					return s.host != h && isMember(s.dir.id) && slices.ContainsFunc(s.members(), func(m raft.Member) bool { return m.ID == id })
				}
				if err != nil || !search.Eventually(longWait, timeout/8, func() bool { return !slices.ContainsFunc(w.serversOf(c), isListed) }) {
					w.Violate(procedures, "a right removal fails", "%v", err)
				}
			}
		}
	})
}

func (w *world) transfer(s search.Step) {
	leader, to := w.leader(), w.pick(s.Who)
	if leader == nil || leader.dir.cluster == nil {
		return
	}
	leader.dir.cluster.leaderLeaves = true
	id := to.dir.id
	w.Note("transfer leadership from %v to %v", leader.host, to)
	w.request(func(ctx context.Context) func() {
		leader.TransferLeadership(ctx, id) // it may be rejected
		return func() {}
	})
}

// writeAnywhere proposes writes at any server.
func (w *world) writeAnywhere(s search.Step) {
	at := w.pick(s.Who).server
	if at == nil {
		return
	}
	w.Note("propose %d writes at %v", 1+s.How, at.host)
	for range 1 + s.How {
		write := w.newWrite()
		w.request(func(ctx context.Context) func() {
			err := at.propose(ctx, write)
			return func() {
				if c := at.dir.cluster; err == nil && c != nil {
					c.acknowledged = append(c.acknowledged, write)
				}
			}
		})
	}
}

// initialize calls Init at one server or at several, or ForceInit. One variant kills the server meanwhile.
func (w *world) initialize(s search.Step) {
	var servers []*server
	for i := range []int{1, 1, 1, 1, 2, 3, 1, 1}[s.How] {
		if at := w.pick(s.Who + i).server; at != nil && !slices.Contains(servers, at) && (i == 0 || at.host.isCopy() == w.pick(s.Who).isCopy()) {
			servers = append(servers, at)
		}
	}
	if len(servers) == 0 {
		return
	}
	isForced, limit, call := s.How == 7, 10*timeout, w.library.initialize
	if isForced {
		call = (*cluster.Server).ForceInit
	} else if s.How == 6 {
		limit = time.Duration(1+s.Which) * time.Millisecond
	}
	isDown := func(h *host) bool { return h.server == nil }
	isFirst := !slices.ContainsFunc(w.site(servers[0].host), func(h *host) bool { return h.dir != nil && h.dir.hasData.Load() })
	isListed := func(s *server) bool { return slices.Contains(s.host.peers, s.host) }
	isRoutine := isFirst && s.How != 6 && w.isCalm() && !slices.ContainsFunc(servers[0].host.peers, isDown) && !slices.ContainsFunc(servers, func(s *server) bool { return !isListed(s) })
	mayCreate := isForced || slices.ContainsFunc(servers, func(s *server) bool { return !w.canKnowCluster(s.host) })
	w.Count("check 7: an init")
	errs := make([]error, len(servers))
	var calls sync.WaitGroup
	for i, at := range servers {
		calls.Go(func() {
			defer time.AfterFunc(limit+timeout, func() {
				w.Violate(procedures, "init outlasts its context", "at %v", at.host)
				at.storage.Crash()
			}).Stop()
			errs[i] = search.Within(limit, func(ctx context.Context) error { return call(at.Server, ctx) })
			w.Note("init at %v; forced: %v: %v", at.host, isForced, errs[i])
		})
	}
	calls.Wait()
	isRejection := func(err error) bool {
		return errors.Is(err, cluster.ErrInitialized) || errors.Is(err, cluster.ErrSilentPeer) || errors.Is(err, raft.ErrConfig)
	}
	switch created := slices.DeleteFunc(slices.Clone(errs), isRejection); {
	case len(created) > 0 && mayCreate:
		w.licenses++
		w.except("init cannot know of a cluster that no listed server has", !isForced && !isFirst)
		w.disturb()
	case slices.Contains(errs, nil):
		w.Violate(oneCluster, "init ignores a cluster", "%s", w.describeServers())
	}
	if isRoutine && !slices.Contains(errs, nil) {
		w.Violate(procedures, "a right init fails", "%v", errs)
	}
	if h := servers[0].host; s.How == 6 {
		w.Note("kill %v, and start it", h)
		w.kill(h)
		w.start(h)
		w.disturb()
	}
}

// canKnowCluster reports whether a host or one of its peers has a directory with data, or a member that
// lists the host reaches it.
func (w *world) canKnowCluster(h *host) bool {
	hasData := func(h *host) bool { return h.dir != nil && h.dir.hasData.Load() }
	return hasData(h) || slices.ContainsFunc(h.peers, hasData) || w.isCalm() && slices.ContainsFunc(w.running(), func(s *server) bool {
		return s.Err() == nil && !errors.Is(s.Health(), cluster.ErrRemoved) &&
			slices.ContainsFunc(s.members(), func(m raft.Member) bool { return m.Address == h.address })
	})
}
