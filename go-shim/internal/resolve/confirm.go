package resolve

import (
	"context"
	"net"
	"slices"
	"time"
)

const (
	// answerLifetime is how long an answer counts as current. Without it, a slow name server that rotates
	// its answers would end every connection.
	answerLifetime = 5 * time.Second
	// recheckInterval is the pause between the lookups for a connection that no answer has confirmed.
	recheckInterval = 2 * time.Second
)

// isCurrent reports whether the latest lookup has succeeded, and recently.
func (h history) isCurrent() bool {
	return h.failure == nil && time.Since(h.answeredAt) < answerLifetime
}

// watchedConn is a connection that was made without a current answer.
type watchedConn struct {
	net.Conn
	stopWatching context.CancelFunc
}

func (c *watchedConn) Close() error {
	c.stopWatching()
	return c.Conn.Close()
}

// watchUnlessConfirmed makes a connection to an earlier answer depend on the next one.
func (d *Dialer) watchUnlessConfirmed(address string, n *name, conn net.Conn) net.Conn {
	d.mu.Lock()
	defer d.mu.Unlock()
	if n.isCurrent() {
		return conn
	}
	ctx, cancel := context.WithCancel(d.Lifetime)
	go d.closeIfMoved(ctx, address, conn)
	return &watchedConn{conn, cancel}
}

// closeIfMoved repeats the lookup until it succeeds, and closes conn if the answer excludes its IP address.
func (d *Dialer) closeIfMoved(ctx context.Context, address string, conn net.Conn) {
	for {
		select {
		case <-time.After(recheckInterval):
		case <-ctx.Done():
			return
		}
		_, l := d.startLookup(address)
		select {
		case <-l.done:
		case <-ctx.Done():
			return
		}
		if l.err != nil {
			continue
		}
		if !slices.Contains(l.answer, conn.RemoteAddr().String()) {
			conn.Close()
		}
		return
	}
}
