package peers

import (
	"errors"
	"time"

	"pontoon.dev/go-shim/operatorsearch/internal/search"
)

// killOne kills a server or shuts it down. One variant starts it again immediately.
func (w *world) killOne(s search.Step) {
	h := w.pick(s.Who)
	if h.server == nil {
		return
	}
	if s.How%4 == 3 && !h.server.hasDiskFault {
		w.identify(h.server)
		w.Note("shut down %v: %v", h, search.Within(5*timeout, h.server.Shutdown))
	} else {
		w.Note("kill %v", h)
	}
	if w.kill(h); s.How%4 == 1 {
		w.Note("start %v", h)
		w.start(h)
	}
}

func (w *world) restartAll(search.Step) {
	w.Note("kill and start all running servers")
	servers := w.running()
	for _, s := range servers {
		w.kill(s.host)
	}
	for _, s := range servers {
		w.start(s.host)
	}
}

// repair ends every fault, and starts all servers, even those that were removed.
func (w *world) repair(search.Step) {
	w.Note("heal the network and the disks, and start the stopped servers")
	w.heal()
	for _, h := range w.hosts {
		if h.server != nil && h.server.hasDiskFault {
			w.kill(h)
		}
		w.start(h)
	}
}

// breakLinks breaks the link between a host and one other, or all others. A TCP connection needs both directions.
func (w *world) breakLinks(s search.Step) {
	h, others := w.pick(s.Who), w.hosts
	if other := w.pick(s.Who + 1 + s.Which); s.How%2 == 0 || other == h {
		w.Note("isolate %v", h)
	} else {
		w.Note("break the link between %v and %v", h, other)
		others = []*host{other}
	}
	for _, other := range others {
		w.isCut[h.number][other.number].Store(other != h)
		w.isCut[other.number][h.number].Store(other != h)
	}
}

var errDiskFull = errors.New("no space left on device")

// breakDisk makes a running server's disk slow, hang or fail, until the server restarts.
func (w *world) breakDisk(s search.Step) {
	h := w.pick(s.Who)
	if h.server == nil || h.server.hasDiskFault {
		return
	}
	switch h.server.hasDiskFault = s.How%3 > 0; s.How % 3 {
	case 0:
		w.Note("slow down the disk of %v", h)
		h.server.storage.SetDelay(50 * saveDelay)
	case 1:
		w.Note("fill the disk of %v", h)
		h.server.storage.Fail(errDiskFull)
	case 2:
		w.Note("hang the disk of %v", h)
		h.server.storage.SetDelay(24 * time.Hour)
	}
}
