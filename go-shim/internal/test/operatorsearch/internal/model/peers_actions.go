package model

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	peers "pontoon.dev/go-shim/cluster"
	"pontoon.dev/go-shim/internal/test/operatorsearch/internal/search"
	"pontoon.dev/go-shim/raft"
)

// actions returns the kinds of steps. The weights add up to 53.
func (w *peersWorld) actions() []action {
	return []action{
		{"wipe", 6, false, w.wipe},
		{"no-volume", 3, false, w.startWithoutVolume},
		{"recover-each", 2, false, w.recoverEach},
		{"add", 4, true, w.add},
		{"remove", 5, true, w.remove},
		{"old-disk", 3, false, w.mountOldDisk},
		{"kill", 4, false, w.crashOne},
		{"init", 4, true, w.initialize},
		{"recover", 3, false, w.recover},
		{"recover-unlisted", 2, false, w.recover},
		{"respell", 2, false, w.respell},
		{"short-disk", 2, false, w.shortenDisk},
		{"write", 2, true, w.writeAnywhere},
		{"repair", 2, false, w.repairAll},
		{"restart-all", 1, false, w.restartAll},
		{"transfer", 1, true, w.transfer},
		{"misplace", 1, true, w.misplace},
		{"clone", 1, true, w.clone},
		{"delete-files", 1, false, w.deleteFiles},
		{"break-links", 3, false, w.breakLinks},
		{"break-disk", 1, false, w.breakDisk},
	}
}

func (w *peersWorld) request(call func(context.Context) error) {
	w.requests.Go(func() { within(6*w.timeout, call) })
}

// repairAll also starts the servers that were removed.
func (w *peersWorld) repairAll(s step) {
	w.repair(s)
	for _, h := range w.hosts {
		w.start(h)
	}
}

// breakLinks breaks the link between a host and one other, or all others. A TCP connection needs both directions.
func (w *peersWorld) breakLinks(s step) {
	h, others := w.pickHost(s.Who), w.hosts
	if other := w.pickHost(s.Who + 1 + s.Which); s.How%2 == 0 || other == h {
		w.Note("isolate %v", h)
	} else {
		w.Note("break the link between %v and %v", h, other)
		others = []*host{other}
	}
	for _, other := range others {
		if other != h {
			w.faults.set(h.number, other.number, down)
			w.faults.set(other.number, h.number, down)
		}
	}
}

// add starts an empty server at a free address, or at the address of a server that is down or removed.
func (w *peersWorld) add(s step) {
	hosts := w.site(w.pickHost(s.Who))
	for i := range hosts {
		h := hosts[(s.Which+i)%len(hosts)]
		if h.server == nil || errors.Is(h.server.peer.Health(), peers.ErrRemoved) {
			w.Note("start %v with an empty directory", h)
			w.replaceDisk(h, w.newDisk())
			w.start(h)
			return
		}
	}
}

// remove removes the member at an address, through any server. One variant forces that at the leader,
// and one spells the address differently.
func (w *peersWorld) remove(s step) {
	h, at := w.pickHost(s.Who), w.pickHost(s.Which).server
	isForced, address := s.How == 7 && w.leader() != nil && w.leader().isLeader(), h.spell(h.dir.spelling)
	if isForced {
		at = w.recipient()
	} else if s.How == 4 {
		address = h.spell(1 - h.dir.spelling)
	}
	if at == nil || (at.host.isCopy() != h.isCopy() && !w.isUnguarded) {
		return
	}
	w.noteRemoval(h, isForced)
	c, id := at.dir.cluster, h.dir.owner
	isRoutine := s.Hurry == 0 && w.isSettled && c != nil && w.isFaultless(c) && len(c.members) > 1 && hasID(c.members, id) && hasID(c.members, at.id) && h.dir.cluster == c
	isRoutine = isRoutine && !slices.Equal(voters(c.members), []uint64{id}) // replicas cannot remain alone
	isListed := func(s *server) bool {
		return s.dir.cluster == c && s.host != h && hasID(c.members, s.id) && hasID(s.members(), id)
	}
	w.Note("at %v, remove %s; forced: %v", at.host, address, isForced)
	w.request(func(ctx context.Context) (err error) {
		if isForced {
			err = at.node.ForceRemoveServer(ctx, id)
		} else {
			err = w.library.remove(at.peer, ctx, address)
		}
		w.Note("the removal of %s ends: %v", address, err)
		if isRoutine {
			w.Count("check 7: a removal")
			w.later(func() {
				if err != nil || !search.Eventually(w.longWait, w.poll, func() bool { return !slices.ContainsFunc(w.running(), isListed) }) {
					w.Violate(procedures, "a right removal fails", "%v", err)
				}
			})
		}
		return err
	})
}

func (w *peersWorld) noteRemoval(h *host, isForced bool) {
	w.mayBeRemoved[h] = true
	for _, c := range w.clusters { // an empty server may join any of them meanwhile
		c.removals, c.isUndisturbed = append(c.removals, h), c.isUndisturbed && !isForced
		c.leaderLeaves = c.leaderLeaves || h.server != nil && h.server.isLeader()
	}
}

// removeLost sends the command for a disk that the operator has just replaced, to a server that lists its member.
func (w *peersWorld) removeLost(h *host) {
	lost := h.removed
	at := slices.IndexFunc(w.running(), func(s *server) bool {
		return s.host != h && s.dir.cluster == lost.cluster && hasID(s.members(), lost.owner)
	})
	if at < 0 {
		return
	}
	server, id := w.running()[at], fmt.Sprint(lost.owner)
	w.noteRemoval(h, false)
	w.Note("at %v, remove the lost member %s", server.host, id)
	w.request(func(ctx context.Context) error { return w.library.remove(server.peer, ctx, id) })
}

func (w *peersWorld) transfer(s step) {
	leader, to := w.recipient(), w.pickHost(s.Who)
	if leader == nil || !leader.isLeader() || leader.dir.cluster == nil {
		return
	}
	leader.dir.cluster.leaderLeaves = true
	id := to.dir.owner
	w.Note("transfer leadership from %v to %v", leader.host, to)
	w.request(func(ctx context.Context) error { return leader.node.TransferLeadership(ctx, id) }) // it may be rejected
}

// writeAnywhere proposes writes at any server.
func (w *peersWorld) writeAnywhere(s step) {
	at := w.pickHost(s.Who).server
	if at == nil {
		return
	}
	w.Note("propose %d writes at %v", 1+s.How, at.host)
	for range 1 + s.How {
		write := w.newWrite()
		w.request(func(ctx context.Context) error { return w.proposeAt(ctx, at, write) })
	}
}

// initialize calls Init at one server or at several, or ForceInit. One variant kills the server meanwhile.
func (w *peersWorld) initialize(s step) {
	var servers []*server
	for i := range []int{1, 1, 1, 1, 2, 3, 1, 1}[s.How] {
		if at := w.pickHost(s.Who + i).server; at != nil && !slices.Contains(servers, at) && (i == 0 || at.host.isCopy() == w.pickHost(s.Who).isCopy()) {
			servers = append(servers, at)
		}
	}
	if len(servers) == 0 {
		return
	}
	isForced, limit, call := s.How == 7, 10*w.timeout, w.library.initialize
	if isForced {
		call = (*peers.Server).ForceInit
	} else if s.How == 6 {
		limit = time.Duration(1+s.Which) * time.Millisecond
	}
	isDown := func(h *host) bool { return h.server == nil }
	isFirst := !slices.ContainsFunc(w.site(servers[0].host), func(h *host) bool { return h.dir != nil && h.dir.hasData.Load() })
	isListed := func(s *server) bool { return slices.Contains(s.host.peers, s.host) }
	isRoutine := isFirst && s.How != 6 && w.isCalm() && !slices.ContainsFunc(servers[0].host.peers, isDown) && !slices.ContainsFunc(servers, func(s *server) bool { return !isListed(s) })
	isRoutine = isRoutine && !slices.ContainsFunc(servers, (*server).isReplica)
	mayCreate := isForced || slices.ContainsFunc(servers, func(s *server) bool { return !w.canKnowCluster(s.host) })
	w.Count("check 9: an init")
	errs := make([]error, len(servers))
	var calls sync.WaitGroup
	for i, at := range servers {
		calls.Go(func() {
			defer time.AfterFunc(limit+w.timeout, func() {
				w.Violate(procedures, "init outlasts its context", "at %v", at.host)
				at.storage.Crash()
			}).Stop()
			errs[i] = within(limit, func(ctx context.Context) error { return call(at.peer, ctx) })
			w.Note("init at %v; forced: %v: %v", at.host, isForced, errs[i])
		})
	}
	calls.Wait()
	isRejection := func(err error) bool {
		return errors.Is(err, peers.ErrInitialized) || errors.Is(err, peers.ErrSilentPeer) || errors.Is(err, raft.ErrConfig)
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
		w.crash(h)
		w.start(h)
		w.disturb()
	}
}

// canKnowCluster reports whether a host or one of its peers has a directory with data, or a server reaches
// it that has it as a member, or has had time to find it on its list.
func (w *peersWorld) canKnowCluster(h *host) bool {
	return h.hasData() || slices.ContainsFunc(h.peers, (*host).hasData) || w.isCalm() && slices.ContainsFunc(w.running(), func(s *server) bool {
		return s.node.Err() == nil && !errors.Is(s.peer.Health(), peers.ErrRemoved) && slices.ContainsFunc(s.members(), func(m raft.Member) bool {
			return m.Address != "" && w.hostAt(m.Address) == h || m.ID == s.id && w.isSettled && slices.Contains(s.host.peers, h)
		})
	})
}
