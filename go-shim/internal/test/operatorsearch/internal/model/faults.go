package model

import (
	"slices"
	"sync"
)

// faults are the present faults of the network.
type faults struct {
	isLossy  bool
	isolated [hostCount + 1]bool

	mu    sync.Mutex
	links [hostCount + 1][hostCount + 1]linkFault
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

func (f *faults) set(from, to uint64, fault linkFault) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.links[from][to] = fault
}

func (f *faults) clear() {
	f.mu.Lock()
	defer f.mu.Unlock()
	clear(f.links[:])
	clear(f.isolated[:])
	f.isLossy = false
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
