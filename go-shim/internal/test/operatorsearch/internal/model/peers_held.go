package model

import "slices"

// heldCluster is a recovered or restored cluster, which must not start before its peers are empty.
type heldCluster struct {
	dir       *directory
	term      uint64         // of that directory, until it starts the cluster
	obstacles map[*host]bool // the listed peers that have had data all the time
}

func (h *heldCluster) hasStarted() bool { return h.dir.stored().Term > h.term }

func (h *host) hasData() bool { return h.dir != nil && h.dir.hasData.Load() }

// deriveHeld is derive for package cluster.
func (w *peersWorld) deriveHeld(h *host, writes []string) {
	w.derive(h, writes)
	held := &heldCluster{dir: h.dir, term: h.dir.stored().Term, obstacles: map[*host]bool{}}
	for _, peer := range h.peers {
		if peer != h && peer.hasData() {
			held.obstacles[peer] = true
		}
	}
	w.held[h.dir.cluster] = held
}

// checkHeld checks that a server has not started its cluster beside a peer with data.
func (w *peersWorld) checkHeld(s *server) {
	held := w.held[s.dir.cluster]
	if held == nil || len(held.obstacles) == 0 {
		return
	}
	w.Count("check 9: a new cluster beside a peer with data")
	if held.hasStarted() {
		w.Violate(oneCluster, "a recovered or restored server starts beside a peer with data", "%v", s.host)
	}
}

// mayWait reports whether a new cluster has not started, and a server that it may ask is down, unreachable or not empty.
func (w *peersWorld) mayWait(c *cluster) bool {
	held := w.held[c]
	if held == nil || held.hasStarted() {
		return false
	}
	isObstacle := func(h *host) bool {
		mayBeAsked := h.dir != nil || slices.Contains(c.home.peers, h)
		return h != c.home && mayBeAsked && (h.server == nil || h.hasData())
	}
	return !w.isCalm() || slices.ContainsFunc(w.site(c.home), isObstacle)
}

// recoverEach recovers the directories of several listed peers in place, which is the procedure of other systems.
func (w *peersWorld) recoverEach(s step) {
	var recovered []*host
	for i, h := range w.pickHost(s.Who).peers {
		isForgotten := s.How%2 == 1 && i == s.Which%len(h.peers)
		if h.dir == nil || len(h.dir.appliedWrites()) == 0 || isForgotten {
			continue
		}
		w.Note("recover the directory of %v in place", h)
		dir := h.dir.copy(true)
		if err := w.recoverAt(dir, h); err != nil {
			w.Violate(notStranded, "Recover or Restore fails", "%v", err)
			continue
		}
		w.replaceDisk(h, dir)
		recovered = append(recovered, h)
	}
	for _, h := range recovered {
		w.deriveHeld(h, h.dir.appliedWrites())
	}
}
