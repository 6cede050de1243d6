package finite

import (
	"context"
	"errors"
	"io"
	"slices"
	"sync"
	"syscall"
	"time"

	"pontoon.dev/go-shim/internal/test/operatorsearch/internal/search"
	"pontoon.dev/go-shim/raft"
)

// action is a kind of step. One that has nothing to act on writes nothing to the transcript.
type action struct {
	name   string
	weight int
	traits trait
	do     func(*world, search.Step)
}

type trait int

const (
	lasting trait = 1 << iota // it begins something long, which the next step usually interrupts
	calm                      // it lets the cluster settle first
)

// The weights add up to 32.
var actions = []action{
	{"lag", 3, lasting, (*world).lag},
	{"wipe", 2, lasting | calm, (*world).wipe},
	{"transfer", 3, 0, (*world).transfer},
	{"back-up", 3, lasting, (*world).backUp},
	{"restart", 3, lasting, (*world).restart},
	{"outage", 3, 0, (*world).outage},
	{"surge", 2, 0, (*world).surge},
	{"burst", 1, calm, (*world).burst},
	{"fill-disk", 3, lasting, (*world).fillDisk},
	{"join", 2, lasting, (*world).join},
	{"forward", 2, calm, (*world).forward},
	{"stall", 2, lasting, (*world).stall},
	{"fail-sync", 1, lasting, (*world).failSync},
	{"rolling-restart", 1, calm, (*world).rollingRestart},
	{"vanish", 1, calm, (*world).vanish},
}

// pick selects a running server. Even choices prefer one that cannot serve, because most faults of
// a node show while it is busy. Otherwise 1 is the leader.
func (w *world) pick(choice int) *server {
	w.restartStopped()
	servers := w.running()
	if at := slices.IndexFunc(servers, func(s *server) bool { return !s.canServe() || s.fsm.isWriting() }); at >= 0 && choice%2 == 0 {
		return servers[at]
	}
	if len(servers) == 0 {
		return nil
	}
	return servers[(max(slices.Index(servers, w.leader()), 0)+choice+2*len(servers)-1)%len(servers)]
}

// write writes commands of this size at the leader, one after the other. Meanwhile the links to the
// servers that can serve are fast.
func (w *world) write(count, size int) {
	for _, s := range w.running() {
		s.hasFastLink.Store(s.canServe())
		defer s.hasFastLink.Store(false)
	}
	w.locked(func() { w.owedBytes += int64(count * size) })
	for range count {
		if leader := w.leader(); leader == nil || w.propose(leader, size, w.timeout) != nil {
			return
		}
		time.Sleep(w.timeout / 20)
	}
}

// surge writes up to 4 MiB, which is more than a slow link carries and than a leader keeps for it.
func (w *world) surge(s search.Step) {
	count, size := 1+s.How, 8<<10
	if s.Which >= 10 {
		count, size = 18+2*s.How, commandBytes
	}
	w.Note("write %d commands of %d KiB", count, size>>10)
	if size == commandBytes {
		w.disturb(func() { w.write(count, size) })
	} else {
		w.write(count, size)
	}
}

// outgrow makes the running servers discard the log that they have now.
func (w *world) outgrow() {
	count := 3
	if w.isOnDisk && !w.isDurable {
		count += int(w.stateBytes / 2 / snapshotBytes) // the default trigger grows with the state
	}
	w.write(count, snapshotBytes)
	search.Eventually(2*w.saveTime, w.timeout, func() bool {
		return !slices.ContainsFunc(w.running(), func(s *server) bool { return s.fsm.isWriting() })
	})
}

// awaitDownload waits until a server has begun to download a snapshot, if it is going to.
func (w *world) awaitDownload(h *host) {
	s := h.server.Load()
	search.Eventually(3*w.timeout+w.saveTime, w.timeout/10, func() bool {
		return s == nil || s.downloads.Load() > 0 || s.node.State().SnapshotIndex > 0 && s.canServe()
	})
}

// mayLoseServer reports whether the operator may take a server away. With guards, the others must be a majority.
func (w *world) mayLoseServer() bool { return w.members >= 3 || w.isUnguarded }

// lag makes a server miss so much that it needs a snapshot.
func (w *world) lag(s search.Step) {
	server := w.pick(s.Who)
	if server == nil || !w.mayLoseServer() {
		return
	}
	w.Note("isolate %v until the others have discarded their log", server)
	w.disturb(func() {
		server.isIsolated.Store(true)
		time.Sleep(2 * w.timeout)
		w.outgrow()
		server.isIsolated.Store(false)
	})
	w.Note("reconnect %v", server)
	time.Sleep(w.timeout / 2)
}

// wipe replaces a disk.
func (w *world) wipe(s search.Step) {
	server := w.pick(s.Who)
	if server == nil || !w.mayLoseServer() {
		return
	}
	w.outgrow()
	w.Note("give %v an empty disk", server)
	w.disturb(func() {
		server.kill()
		server.replaceDisk()
		server.start()
	})
	w.awaitDownload(server.host)
}

// join adds a server. The operator repeats the request until it succeeds. A request for a voter polls
// while the server catches up, which is costly here, so most variants first add a learner.
func (w *world) join(s search.Step) {
	if w.members == hostCount {
		return
	}
	w.outgrow()
	h := w.hosts[w.members]
	w.members++
	w.Note("start %v, and add it", h)
	h.replaceDisk()
	h.start()
	w.request(func() {
		m := h.member()
		for m.Learner = s.Which != 1; w.pause(w.timeout / 4); {
			leader, joiner := w.leader(), h.server.Load()
			isDue := m.Learner || s.Which == 1 || joiner != nil && joiner.canServe()
			if leader == nil || !isDue || leader.node.AddServer(w.ctx, m) != nil {
				continue
			}
			if w.Note("%v is added; as a learner: %v", h, m.Learner); !m.Learner {
				return
			}
			m.Learner = false
		}
	})
	w.awaitDownload(h)
}

// transfer asks the leader to hand over, up to three times.
func (w *world) transfer(s search.Step) {
	for i := range 1 + s.How%3 {
		leader, to := w.leader(), w.pick(s.Who+i)
		if leader == nil || to == leader {
			continue
		}
		w.isTransferring.Store(true)
		ctx, cancel := context.WithTimeout(w.ctx, w.workLimit())
		err := leader.node.TransferLeadership(ctx, to.id)
		cancel()
		w.Note("transfer leadership from %v to %v: %v", leader, to, err)
		time.Sleep(w.timeout / 2)
		w.isTransferring.Store(false)
	}
}

// restart kills a server or shuts it down, and starts it again after a while.
func (w *world) restart(s search.Step) {
	server := w.pick(s.Who)
	if server == nil {
		return
	}
	w.disturb(func() {
		if s.How%2 == 0 {
			w.Note("kill %v", server)
			server.kill()
		} else {
			server.shutDown()
		}
		time.Sleep(time.Duration(s.Which%4) * w.timeout)
		if s.Which >= 8 {
			w.write(3, 8<<10)
		}
		w.Note("start %v", server)
		server.start()
	})
}

// rollingRestart restarts each server as soon as the one before it is healthy. In a settled cluster
// that has a majority without one server, writes hardly pause.
func (w *world) rollingRestart(s search.Step) {
	if !w.mayLoseServer() {
		return
	}
	w.outgrow()
	if !w.isUnguarded && !w.settle() {
		return
	}
	w.locked(func() { w.longestPause, w.lastWrite = 0, time.Now() })
	for i := range w.members {
		server := w.hosts[(s.Who+i)%w.members].server.Load()
		if server == nil {
			return // it has failed to start
		}
		w.disturb(func() {
			server.shutDown()
			time.Sleep(time.Duration(s.How) * w.timeout)
			w.Note("start %v", server)
			server.start()
		})
		if w.isUnguarded {
			continue
		}
		next := server.server.Load()
		if next == nil || !search.Eventually(w.workLimit(), w.timeout/10, next.canServe) {
			return // settle reports it
		}
	}
	w.Count("check 3: a rolling restart")
	w.mu.Lock()
	defer w.mu.Unlock()
	if pause := max(w.longestPause, time.Since(w.lastWrite)); pause > 2*w.timeout {
		w.Violate(readiness, "a rolling restart stops the writes", "for %v", pause)
	}
}

// backUp starts a backup, which the operator may give up early.
func (w *world) backUp(s search.Step) {
	server := w.pick(s.Who)
	if server == nil {
		return
	}
	limit, isDue := w.workLimit(), w.isSettled && s.How >= 6 && s.Hurry == 0
	if s.Which%4 == 3 {
		limit, isDue = time.Second, false
	}
	w.Note("back up %v, within %v", server, limit)
	server.wanted.Add(1)
	w.request(func() {
		ctx, cancel := context.WithTimeout(w.ctx, limit)
		defer cancel()
		_, err := server.node.Backup(ctx, io.Discard)
		if w.Note("the backup of %v ends: %v", server, err); err != nil && isDue && !errors.Is(err, syscall.EIO) {
			w.Violate(progress, "a backup fails without a fault", "%v: %v", server, err)
		}
	})
	time.Sleep(w.timeout / 10)
}

// forward proposes commands at a follower of a settled cluster, more than its link carries in a few
// election timeouts. In some variants the leader changes meanwhile.
func (w *world) forward(s search.Step) {
	server := w.pick(s.Who)
	if server == nil || server == w.leader() {
		return
	}
	count := 1 << (s.Which % 7)
	size, before, changes := min(burstBytes/count, commandBytes), server.forwardedBytes.Load(), s.How/6
	w.Note("let %v propose %d commands of %d KiB", server, count, size>>10)
	w.Count("check 1: forwarded commands")
	w.locked(func() { w.owedBytes += int64(count * size) })
	var calls sync.WaitGroup
	for range count {
		calls.Go(func() {
			err := w.propose(server, size, w.workLimit())
			if err != nil && !errors.Is(err, raft.ErrOvertaken) && (changes == 0 || errors.Is(err, context.DeadlineExceeded)) {
				w.Violate(progress, "a forwarded command fails without a fault", "%v: %v", server, err)
			}
		})
	}
	if changes > 0 {
		time.Sleep(w.timeout / 10)
		w.transfer(search.Step{Who: s.Who | 1})
	}
	calls.Wait()
	if sent := server.forwardedBytes.Load() - before; sent > int64((1+changes)*count*size*5/4) {
		w.Violate(progress, "a forwarded command is sent more than once", "%v has sent %d KiB for %d KiB", server, sent>>10, count*size>>10)
	}
}
