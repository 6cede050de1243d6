package transport

import (
	"net"
	"time"

	"pontoon.dev/go-shim/internal/pause"
)

// An election needs the connections between followers, which carry nothing until then. This file keeps
// them open, and replaces the ones that have died without a reset. README.md has the reasons.

const (
	// upkeepRound is the unit in which silence is counted. A pause of this process counts as one round.
	upkeepRound = 250 * time.Millisecond
	pingAfter   = time.Second
	// pingTimeout is how long a ping may take, beyond the round trip, before a new connection is tried.
	pingTimeout = 500 * time.Millisecond
	// bulkBytes is the amount of data in flight whose transfer can explain a silence.
	bulkBytes = 4 << 10
	// fullInterval is how often a server at its limit of connections is asked whether it has room again.
	fullInterval = time.Minute
)

// upkeep is what a connection needs.
type upkeep int

const (
	leaveAlone upkeep = iota
	openConnection
	sendPing
	probeServer // replace the connection if a new one gets a reply first
	closeConnection
)

// lineState is what decideUpkeep needs to know.
type lineState struct {
	conn      net.Conn // nil if there is none
	silentFor time.Duration
	roundTrip time.Duration
	requests  int // that have no reply yet
	bytes     int // of those requests
	reads     uint64
}

// decideUpkeep decides what a connection needs in this round.
func decideUpkeep(l lineState) upkeep {
	isOverdue := l.silentFor >= pingAfter+pingTimeout+min(l.roundTrip, time.Second)
	switch {
	case l.silentFor < pingAfter:
		return leaveAlone
	case l.conn == nil:
		return openConnection
	case l.silentFor >= silence && l.requests == 0:
		return closeConnection // with requests, the watchdog does this
	case !isOverdue:
		return sendPing
	case l.requests >= answeringMax:
		return leaveAlone // the server has stopped reading on purpose
	default:
		return probeServer
	}
}

// mayBeSlowLink reports whether the data in flight explains a connection's silence. TLS passes on whole
// records only, which take seconds on a slow link, but that does not silence the other connection.
func mayBeSlowLink(silent, other lineState) bool {
	return silent.bytes >= bulkBytes && decideUpkeep(other) != probeServer
}

// sibling returns the other line to the same server.
func (l *line) sibling() *line {
	if l == l.to.short {
		return l.to.long
	}
	return l.to.short
}

func (l *line) state() lineState {
	l.mu.Lock()
	defer l.mu.Unlock()
	reads := l.reads.Load()
	silentFor := time.Duration(l.silentRounds.Load()) * upkeepRound
	return lineState{l.conn, silentFor, l.roundTrip, len(l.waiting), l.waitingBytes, reads}
}

// everyRound calls f at intervals until Close.
func (t *TCP) everyRound(interval time.Duration, f func()) {
	for t.pause(interval) {
		f()
	}
}

// pause waits, and reports whether the transport is still open.
func (t *TCP) pause(d time.Duration) bool { return pause.For(t.ctx, d) == nil }

// keepConnections is one round of upkeep.
func (t *TCP) keepConnections() {
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, r := range t.remotes {
		if t.isOtherServer(r) {
			t.keepConnection(r.short)
			t.keepConnection(r.long)
			t.keepDetour(r)
		}
	}
}

// keepConnection carries out decideUpkeep. mu is held.
func (t *TCP) keepConnection(l *line) {
	l.silentRounds.Add(1)
	r, state := l.to, l.state()
	isUnused := time.Duration(l.unusedRounds.Add(1))*upkeepRound >= silence && state.requests == 0
	if isUnused && state.conn != nil && t.isBetweenLearners(r) {
		l.drop(state.conn)
		return
	}
	switch decideUpkeep(state) {
	case openConnection:
		isTurn := l == r.short || r.connections > 0 // one line is enough to find out that a server is back
		isLinkFree := !r.long.isDialing()           // on a very slow link, two handshakes would both time out
		if isTurn && isLinkFree && t.shouldStayConnected(r) {
			t.connectIfRoom(l)
		}
	case sendPing:
		l.ping()
	case closeConnection:
		l.drop(state.conn)
	case probeServer:
		if !r.isProbing && !mayBeSlowLink(state, l.sibling().state()) {
			r.isProbing = true
			t.start(func() { t.replaceIfDead(l, state) })
		}
	}
}

// connectIfRoom opens an idle connection, unless that could displace another server's, which would then do
// the same. mu is held.
func (t *TCP) connectIfRoom(l *line) {
	r := l.to
	if !r.mayBeFull {
		l.connect()
		return
	}
	if r.isProbing || r.isFull() {
		return
	}
	r.isProbing = true
	t.start(func() {
		_ = t.probe(r) // it records whether there is room
		t.mu.Lock()
		defer t.mu.Unlock()
		r.isProbing = false
	})
}

// isFull needs TCP.mu.
func (r *remote) isFull() bool { return r.mayBeFull && time.Now().Before(r.fullUntil) }

// isBetweenLearners reports whether, in every group that they share, neither this server nor r can become
// the leader. mu is held.
func (t *TCP) isBetweenLearners(r *remote) bool {
	for group := range r.groups {
		if isNeeded := t.isNeeded[group]; isNeeded == nil || isNeeded(r.id) {
			return false
		}
	}
	return true
}

func (t *TCP) isOtherServer(r *remote) bool {
	isAnyServer := r.id == anyServer && t.options.Host != ""
	return !isAnyServer && r.id != t.options.ID
}

// shouldStayConnected is true for a server of a group that is served here, unless both are learners, or
// there are so many servers that their idle connections could displace others. mu is held.
func (t *TCP) shouldStayConnected(r *remote) bool {
	if len(t.remotes) > t.limits.requests.max/4 || t.isBetweenLearners(r) {
		return false
	}
	for group := range r.groups {
		if t.served[group] != nil {
			return true
		}
	}
	return false
}

// replaceIfDead drops a silent connection if its server replies on a new one, and still not on the old.
// A server that was paused, or a link that was full, serves both at about the same time.
func (t *TCP) replaceIfDead(l *line, before lineState) {
	r, began := l.to, time.Now()
	defer func() {
		t.mu.Lock()
		defer t.mu.Unlock()
		r.isProbing = false
	}()
	if t.probe(r) != nil {
		t.pause(redialMax)
		return
	}
	t.pause(max(upkeepRound, min(time.Since(began), time.Second)))
	if l.reads.Load() != before.reads {
		return // something has arrived meanwhile
	}
	l.drop(before.conn)
	if other := l.sibling().state(); other.conn != nil && other.silentFor > pingAfter {
		l.sibling().drop(other.conn) // what has ended one connection has probably ended both
	}
}
