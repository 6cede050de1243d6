package transport

import (
	"crypto/tls"
	"encoding/binary"
	"errors"
	"io"
	"net"
	"strconv"
	"syscall"
	"time"
)

// When a process dies, its kernel closes its connections and its listener. A closed connection alone
// proves nothing, so the transport reports a server as down only if every connection with it has
// ended, in both directions, and new ones fail in a way that the server itself must have caused.
//
// That way depends on the path. On a direct one, the server's kernel refuses the connection. Through a
// proxy, a refusal only shows that the proxy is restarting. There the evidence is a proxy that accepts
// connections and closes them without a byte, as it does when it cannot reach the server.

// downReporter is the optional method of a Peer.
type downReporter interface{ ReportDown(id uint64) }

// path is what lies between this server and another, as of their latest connection.
type path int

const (
	unknownPath path = iota // no connection yet, or a version before 0.1.3
	directPath
	proxiedPath
)

const (
	// probeName is the name in the handshake of a connection that only asks for one byte.
	probeName = "probe"
	// probesMax is how many connections in a row must be closed before that counts as evidence.
	probesMax = 3
)

// encodePort returns an address's port, or nil if it has none. A server tells each client its source
// port, which a proxy changes.
func encodePort(address net.Addr) []byte {
	_, text, _ := net.SplitHostPort(address.String())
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
	r.connections++
	switch own := encodePort(conn.LocalAddr()); {
	case len(seen) == 0 || own == nil:
		r.path = unknownPath
	case string(seen) == string(own):
		r.path = directPath
	default:
		r.path = proxiedPath
	}
}

func (t *TCP) noteDisconnected(r *remote) {
	t.mu.Lock()
	defer t.mu.Unlock()
	r.connections--
	t.checkSoon(r)
}

// noteIncoming counts a connection from a server, until the returned function is called. That server
// runs, so connections to it need not wait for the end of a pause.
func (t *TCP) noteIncoming(id uint64) (ended func()) {
	forEach := func(change int, f func(r *remote)) {
		t.mu.Lock()
		defer t.mu.Unlock()
		if t.incoming[id] += change; t.incoming[id] == 0 {
			delete(t.incoming, id)
		}
		for _, r := range t.remotes {
			if r.id == id {
				f(r)
			}
		}
	}
	forEach(1, func(r *remote) {
		r.short.endPause()
		r.long.endPause()
	})
	return func() { forEach(-1, t.checkSoon) }
}

// isSuspect reports whether every connection with a server has ended. mu is held.
func (t *TCP) isSuspect(r *remote) bool {
	return r.connections == 0 && t.incoming[r.id] == 0 && r.path != unknownPath && r.id != anyServer && len(r.groups) > 0 && t.ctx.Err() == nil
}

// checkSoon finds out whether a suspect server is down. mu is held.
func (t *TCP) checkSoon(r *remote) {
	if r.needsCheck = t.isSuspect(r); !r.needsCheck || r.isChecking {
		return
	}
	r.isChecking = true
	t.start(func() {
		for {
			t.mu.Lock()
			isDue, via := r.needsCheck, r.path
			r.isChecking, r.needsCheck = isDue, false
			t.mu.Unlock()
			if !isDue {
				return
			} else if t.isDown(r.place, via) {
				t.reportDown(r)
			}
		}
	})
}

// isDown probes a server. A dying process may still accept a connection, so a closed one is repeated.
func (t *TCP) isDown(at place, via path) bool {
	for range probesMax {
		switch err := t.probe(at); {
		case errors.Is(err, syscall.ECONNREFUSED):
			return via == directPath
		case !isClosedByPeer(err):
			return false
		}
	}
	return via == proxiedPath
}

func (t *TCP) probe(at place) error {
	conn, err := t.dial(t.ctx, at, greeting{purpose: forRequests, name: probeName})
	if err != nil {
		return err
	}
	defer t.drop(conn)
	if !t.keep(conn) {
		return net.ErrClosed
	}
	conn.SetDeadline(time.Now().Add(handshakeTimeout))
	_, err = conn.Read(make([]byte, 1))
	if _, isSecure := conn.(*tls.Conn); isSecure {
		return nil // the server has completed a handshake
	}
	return err
}

func isClosedByPeer(err error) bool {
	return errors.Is(err, io.EOF) || errors.Is(err, syscall.ECONNRESET) || errors.Is(err, syscall.EPIPE)
}

// reportDown tells the groups that use a server, unless it has connected again.
func (t *TCP) reportDown(r *remote) {
	var reporters []downReporter
	t.mu.Lock()
	for group := range r.groups {
		if reporter, ok := t.served[group].(downReporter); ok && t.isSuspect(r) {
			reporters = append(reporters, reporter)
		}
	}
	t.mu.Unlock()
	for _, reporter := range reporters {
		reporter.ReportDown(r.id)
	}
}
