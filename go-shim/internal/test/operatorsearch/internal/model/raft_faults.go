package model

import (
	"time"

	"pontoon.dev/go-shim/raft/rafttest"
)

func (f *faults) allows(from, to uint64, _ []byte) bool {
	if to > hostCount {
		return false
	}
	fault := f.link(from, to)
	if fault == delayed {
		time.Sleep(4 * electionTimeout)
	}
	return fault != firewalled
}

func (w *raftWorld) heal() {
	w.faults.clear()
	w.network.SetLinks(rafttest.Link{Delay: linkDelay, Jitter: linkDelay / 10})
	for _, h := range w.hosts {
		w.network.Isolate(h.number, false)
	}
}

func (w *raftWorld) healNetwork(step) {
	w.Note("heal the network")
	w.heal()
}

func (w *raftWorld) isolate(s step) {
	if h := w.pickHost(s.Who); h != nil {
		w.Note("isolate %v", h)
		w.faults.isolated[h.number] = true
		w.network.Isolate(h.number, true)
	}
}

// breakLinks breaks one direction between a server and one other server, or all others.
func (w *raftWorld) breakLinks(s step) {
	h, other := w.pickHost(s.Who), w.pickHost(s.Who+1+s.Which/4)
	if h == nil {
		return
	}
	fault := []linkFault{down, firewalled, delayed, delayed}[s.How%4]
	for _, peer := range w.hosts {
		if peer == h || peer.dir == nil || s.Which%4 < 2 && peer != other {
			continue
		}
		from, to := h.number, peer.number
		if s.How >= 4 {
			from, to = to, from
		}
		w.Note("from host-%d to host-%d, %s", from, to, linkFaultNames[fault])
		w.faults.set(from, to, fault)
		w.setLink(from, to)
	}
}

func (w *raftWorld) loseMessages(step) {
	w.Note("lose, duplicate and reorder some messages")
	w.faults.isLossy = true
	for _, from := range w.hosts {
		for _, to := range w.hosts {
			w.setLink(from.number, to.number)
		}
	}
}

func (w *raftWorld) setLink(from, to uint64) {
	link := rafttest.Link{Delay: linkDelay, Jitter: linkDelay / 10, Down: w.faults.link(from, to) == down}
	if w.faults.isLossy {
		link.Loss, link.Duplication, link.Jitter = 0.03, 0.05, 20*linkDelay
	}
	w.network.SetLink(from, to, link)
}

// storm changes the faults of all links several times per election, so that leaders come and go
// with unfinished changes and writes, and their requests arrive late. It ends with a healed network.
func (w *raftWorld) storm(s step) {
	w.Note("a storm of link faults begins")
	for range 16 {
		w.faults.mu.Lock()
		for from := range w.faults.links {
			for to := range w.faults.links {
				w.faults.links[from][to] = []linkFault{working, working, firewalled, delayed}[w.random.IntN(4)]
			}
		}
		w.faults.mu.Unlock()
		if leader := w.leader(); leader != nil && leader.isLeader() {
			if w.random.IntN(3) > 0 {
				w.writeInBackground(step{})
			} else if members := leader.members(); len(members) > 0 {
				m := members[w.random.IntN(len(members))]
				m.Learner = s.How >= 4 && !m.Learner
				w.send(addition(m, false))
			}
		}
		time.Sleep(time.Duration(w.random.Int64N(int64(2 * electionTimeout))))
	}
	w.healNetwork(s)
}
