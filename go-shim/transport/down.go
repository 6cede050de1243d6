package transport

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"
	"strconv"
	"syscall"
	"time"
)

// downReporter is the optional method of a Peer. README.md says when a server counts as down.
type downReporter interface{ ReportDown(id uint64) }

const (
	// probeName is the name in the handshake of a connection that only asks for one byte.
	probeName = "probe"
	// probeFull is that byte if the server is at its limit of connections.
	probeFull = 1
	// probesMax is how often a dying process may still accept a connection.
	probesMax = 3
)

// encodePort returns an address's port, or nil if it has none. A server tells each client its source
// port, which a proxy changes.
func encodePort(address net.Addr) []byte {
	_, text, _ := net.SplitHostPort(fmt.Sprint(address)) // a tunnel's connection may have no address
	port, err := strconv.ParseUint(text, 10, 16)
	if err != nil {
		return nil
	}
	return binary.LittleEndian.AppendUint16(nil, uint16(port))
}

// noteConnected follows the first frame of a connection to r, whose body is the source port that r sees.
func (t *TCP) noteConnected(r *remote, conn net.Conn, seen []byte) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if !r.detour.isInUse {
		t.resolver.NoteReply(r.address, conn)
	}
	r.connections++
	r.isDirect = len(seen) > 0 && bytes.Equal(seen, encodePort(conn.LocalAddr()))
}

func (t *TCP) noteDisconnected(r *remote, cause error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	r.connections--
	r.mayBeFull = r.mayBeFull || isClosedByPeer(cause)
	t.checkSoon(r)
}

// noteIncoming counts a connection from a server. That server runs, so connections to it need not wait
// for the end of a pause.
func (t *TCP) noteIncoming(id uint64) *sender {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.incoming[id] == nil {
		t.incoming[id] = &sender{}
	}
	t.incoming[id].connections++
	for _, r := range t.remotes {
		if r.id == id {
			r.short.endPause()
			r.long.endPause()
		}
	}
	return t.incoming[id]
}

func (t *TCP) noteIncomingEnded(id uint64) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.incoming[id].connections--
	if t.incoming[id].connections == 0 {
		delete(t.incoming, id)
	}
	for _, r := range t.remotes {
		if r.id == id {
			t.checkSoon(r)
		}
	}
}

// isSuspect reports whether every connection with a server has ended. mu is held.
func (t *TCP) isSuspect(r *remote) bool {
	isInUse := r.id != anyServer && len(r.groups) > 0 && t.ctx.Err() == nil
	isDisconnected := r.connections == 0 && t.incoming[r.id] == nil
	return isInUse && isDisconnected && r.isDirect && !t.isBetweenLearners(r)
}

// checkSoon finds out whether a suspect server is down. mu is held.
func (t *TCP) checkSoon(r *remote) {
	if r.needsCheck = t.isSuspect(r); !r.needsCheck || r.isChecking {
		return
	}
	r.isChecking = true
	t.connectToOthers(r)
	t.start(func() {
		for {
			t.mu.Lock()
			isDue := r.needsCheck
			r.isChecking, r.needsCheck = isDue, false
			t.mu.Unlock()
			if !isDue {
				return
			} else if t.isDown(r) {
				t.reportDown(r)
			}
		}
	})
}

// connectToOthers prepares for an election. It makes the connections that keepConnections has
// not made yet. mu is held.
func (t *TCP) connectToOthers(suspect *remote) {
	for _, r := range t.remotes {
		if r.isFull() || t.isBetweenLearners(r) {
			continue
		}
		for group := range r.groups {
			if r != suspect && r.id != anyServer && suspect.groups[group] > 0 {
				r.short.connect()
				r.long.connect()
				break
			}
		}
	}
}

// isDown reports whether a server's address refuses connections.
func (t *TCP) isDown(r *remote) bool {
	err := t.probe(r)
	for count := 1; count < probesMax && isClosedByPeer(err); count++ {
		err = t.probe(r)
	}
	return errors.Is(err, syscall.ECONNREFUSED)
}

// probe tests whether a server replies on a new connection, and records whether it has room for more.
func (t *TCP) probe(r *remote) error {
	reply, err := t.sendProbe(t.ctx, r, t.detourTo(r))
	t.mu.Lock()
	defer t.mu.Unlock()
	r.mayBeFull, r.fullUntil = false, time.Time{}
	if reply == probeFull {
		r.mayBeFull, r.fullUntil = true, time.Now().Add(fullInterval)
	}
	return err
}

func (t *TCP) sendProbe(ctx context.Context, r *remote, detour string) (byte, error) {
	conn, err := t.dial(ctx, r, detour, greeting{purpose: forRequests, name: probeName})
	if err != nil {
		return 0, err
	}
	defer t.drop(conn)
	if !t.keep(conn) {
		return 0, net.ErrClosed
	}
	conn.SetDeadline(time.Now().Add(handshakeTimeout))
	defer context.AfterFunc(ctx, func() { conn.Close() })()
	var reply [1]byte
	_, err = io.ReadFull(conn, reply[:])
	return reply[0], err
}

func isClosedByPeer(err error) bool {
	return errors.Is(err, io.EOF) || errors.Is(err, syscall.ECONNRESET) || errors.Is(err, syscall.EPIPE)
}

// reportDown tells the groups that use a server, unless it has connected again.
func (t *TCP) reportDown(r *remote) {
	var reporters []downReporter
	t.mu.Lock()
	if t.isSuspect(r) {
		reporters = t.reportersOf(r)
	}
	t.mu.Unlock()
	for _, reporter := range reporters {
		reporter.ReportDown(r.id)
	}
}

// reportersOf returns the nodes that use a server and take reports. mu is held.
func (t *TCP) reportersOf(r *remote) (reporters []downReporter) {
	for group := range r.groups {
		if reporter, ok := t.served[group].(downReporter); ok {
			reporters = append(reporters, reporter)
		}
	}
	return reporters
}
