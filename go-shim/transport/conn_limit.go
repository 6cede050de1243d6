package transport

import (
	"math"
	"net"
	"sync"
	"sync/atomic"
	"syscall"
	"time"
)

// connLimits bound the accepted connections of a TCP, by their state. Together they take at most a
// quarter of the process's file descriptors.
type connLimits struct {
	handshakes, requests, snapshots connSet
}

// descriptorsMax returns how many files the process may have open.
func descriptorsMax() uint64 {
	limit := syscall.Rlimit{Cur: math.MaxInt64}
	_ = syscall.Getrlimit(syscall.RLIMIT_NOFILE, &limit) // without a result, the fixed limits apply
	return uint64(limit.Cur)
}

func (l *connLimits) init(descriptors uint64) {
	share := func(most, divisor uint64) int { return int(max(min(most, descriptors/divisor), 4)) }
	l.handshakes.max, l.requests.max, l.snapshots.max = share(256, 16), share(4096, 8), share(256, 16)
}

// connSet is a bounded set of accepted connections.
type connSet struct {
	max int

	mu    sync.Mutex
	conns map[*connSlot]bool
}

// connSlot is a connection's place in a connSet.
type connSlot struct {
	set  *connSet
	conn net.Conn
	used atomic.Int64 // when bytes last arrived, in Unix nanoseconds

	inFlight atomic.Int32 // requests that wait for their handler's reply
}

// isIdlerThan decides which of two connections is closed first. Pings keep an unused connection recent.
func (slot *connSlot) isIdlerThan(other *connSlot) bool {
	isBusy, isOtherBusy := slot.inFlight.Load() > 0, other.inFlight.Load() > 0
	if isBusy != isOtherBusy {
		return isOtherBusy
	}
	return slot.used.Load() < other.used.Load()
}

// add adds a connection. If the set is full, it closes the idlest one, so that
// idle connections cannot lock a member out.
func (s *connSet) add(conn net.Conn) *connSlot {
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(s.conns) >= s.max {
		var idlest *connSlot
		for slot := range s.conns {
			if idlest == nil || slot.isIdlerThan(idlest) {
				idlest = slot
			}
		}
		delete(s.conns, idlest)
		idlest.conn.Close()
	}
	return s.insert(conn)
}

// tryAdd adds a connection, or returns nil if the set is full.
func (s *connSet) tryAdd(conn net.Conn) *connSlot {
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(s.conns) >= s.max {
		return nil
	}
	return s.insert(conn)
}

func (s *connSet) isFull() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return len(s.conns) >= s.max
}

func (s *connSet) insert(conn net.Conn) *connSlot {
	if s.conns == nil {
		s.conns = map[*connSlot]bool{}
	}
	slot := &connSlot{set: s, conn: conn}
	slot.used.Store(time.Now().UnixNano())
	s.conns[slot] = true
	return slot
}

// release frees the slot. It may be called again.
func (slot *connSlot) release() {
	slot.set.mu.Lock()
	defer slot.set.mu.Unlock()
	delete(slot.set.conns, slot)
}
