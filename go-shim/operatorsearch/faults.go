package operatorsearch

import (
	"errors"
	"slices"
	"sync"
	"time"

	"pontoon.dev/go-shim/raft"
	"pontoon.dev/go-shim/raft/rafttest"
)

// faults are the present faults of the network.
type faults struct {
	isLossy  bool
	isolated [hostCount + 1]bool

	mu    sync.Mutex
	links [hostCount + 1][hostCount + 1]linkFault
	// By receiver and sender: the first request since the receiver started and the network was healed.
	firstCalls [hostCount + 1][hostCount + 1]time.Time
}

type linkFault int

const (
	working    linkFault = iota
	down                 // nothing passes in this direction
	firewalled           // replies pass, requests do not
	delayed              // requests take several election timeouts
)

var linkFaultNames = map[linkFault]string{down: "drop everything", firewalled: "drop requests", delayed: "delay requests"}

func (f *faults) link(from, to uint64) linkFault {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.links[from][to]
}

func (f *faults) allows(from, to uint64, _ []byte) bool {
	if to > hostCount {
		return false
	}
	fault := f.link(from, to)
	if fault == delayed {
		time.Sleep(4 * electionTimeout)
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	if first := &f.firstCalls[to][from]; first.IsZero() && fault == working {
		*first = time.Now()
	}
	return fault != firewalled
}

func (f *faults) calledBefore(from, to *host, limit time.Time) bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	first := f.firstCalls[to.number][from.number]
	return !first.IsZero() && first.Before(limit)
}

func (f *faults) forgetCalls(to *host) {
	f.mu.Lock()
	defer f.mu.Unlock()
	clear(f.firstCalls[to.number][:])
}

func (f *faults) delaysAny() bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	for _, links := range f.links {
		if slices.Contains(links[:], delayed) {
			return true
		}
	}
	return false
}

// connects reports whether two hosts can call each other.
func (f *faults) connects(a, b *host) bool {
	return a == b || !f.isolated[a.number] && !f.isolated[b.number] && f.link(a.number, b.number) == working && f.link(b.number, a.number) == working
}

func (w *world) heal() {
	w.faults.mu.Lock()
	clear(w.faults.links[:])
	w.faults.mu.Unlock()
	w.faults.isLossy = false
	w.network.SetLinks(rafttest.Link{Delay: linkDelay, Jitter: linkDelay / 10})
	for _, h := range w.hosts {
		w.faults.forgetCalls(h)
		w.faults.isolated[h.number] = false
		w.network.Isolate(h.number, false)
	}
}

func (w *world) healNetwork(step) {
	w.note("heal the network")
	w.heal()
}

func (w *world) isolate(s step) {
	if h := w.pickHost(s.who); h != nil {
		w.note("isolate %v", h)
		w.faults.isolated[h.number] = true
		w.network.Isolate(h.number, true)
	}
}

// breakLinks breaks one direction between a server and one other server, or all others.
func (w *world) breakLinks(s step) {
	h, other := w.pickHost(s.who), w.pickHost(s.who+1+s.address/4)
	if h == nil {
		return
	}
	fault := []linkFault{down, firewalled, delayed, delayed}[s.how%4]
	for _, peer := range w.hosts {
		if peer == h || peer.dir == nil || s.address%4 < 2 && peer != other {
			continue
		}
		from, to := h.number, peer.number
		if s.how >= 4 {
			from, to = to, from
		}
		w.note("from host-%d to host-%d, %s", from, to, linkFaultNames[fault])
		w.faults.mu.Lock()
		w.faults.links[from][to] = fault
		w.faults.mu.Unlock()
		w.setLink(from, to)
	}
}

func (w *world) loseMessages(step) {
	w.note("lose, duplicate and reorder some messages")
	w.faults.isLossy = true
	for _, from := range w.hosts {
		for _, to := range w.hosts {
			w.setLink(from.number, to.number)
		}
	}
}

func (w *world) setLink(from, to uint64) {
	link := rafttest.Link{Delay: linkDelay, Jitter: linkDelay / 10, Down: w.faults.link(from, to) == down}
	if w.faults.isLossy {
		link.Loss, link.Duplication, link.Jitter = 0.03, 0.05, 20*linkDelay
	}
	w.network.SetLink(from, to, link)
}

// storm changes the faults of all links several times per election, so that leaders come and go
// with unfinished changes and writes, and their requests arrive late. It ends with a healed network.
func (w *world) storm(s step) {
	w.note("a storm of link faults begins")
	for range 16 {
		w.faults.mu.Lock()
		for from := range w.faults.links {
			for to := range w.faults.links {
				w.faults.links[from][to] = []linkFault{working, working, firewalled, delayed}[w.random.IntN(4)]
			}
		}
		w.faults.mu.Unlock()
		if leader := w.leader(); leader != nil && leader.node.State().Role == raft.Leader {
			if w.random.IntN(3) > 0 {
				w.writeInBackground(step{})
			} else if members := leader.members(); len(members) > 0 {
				m := members[w.random.IntN(len(members))]
				m.Learner = s.how >= 4 && !m.Learner
				w.send(addition(m, false))
			}
		}
		time.Sleep(time.Duration(w.random.Int64N(int64(2 * electionTimeout))))
	}
	w.healNetwork(s)
}

var errDiskFull = errors.New("no space left on device")

// breakDisk makes a running server's disk slow, hang or fail, until the server restarts.
func (w *world) breakDisk(s step) {
	h := w.pickHost(s.who)
	if h == nil || h.server == nil || h.server.diskHangs {
		return
	}
	switch s.how % 3 {
	case 0:
		w.note("slow down the disk of %v", h)
		h.server.storage.SetDelay(20 * saveDelay)
	case 1:
		w.note("fill the disk of %v", h)
		h.server.storage.Fail(errDiskFull)
		h.server.diskHangs = true
	case 2:
		w.note("hang the disk of %v", h)
		h.server.storage.SetDelay(time.Hour)
		h.server.diskHangs = true
	}
}
