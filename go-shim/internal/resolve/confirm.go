package resolve

import (
	"context"
	"net"
	"slices"
	"time"
)

const (
	// answersKept is how many answers are searched for an address while they differ with each lookup.
	answersKept = 8
	// recheckInterval is the pause between the lookups for a connection that no answer has confirmed.
	recheckInterval = 2 * time.Second
)

// verdict is what the latest lookup means for a connection to an earlier answer.
type verdict int

const (
	askAgain verdict = iota
	confirmed
	moved
)

func (h *history) addAnswer(answer []string) {
	isDropped := func(address string) bool { return !slices.Contains(answer, address) }
	if slices.ContainsFunc(h.answer, isDropped) {
		h.changes++
	} else {
		h.changes = 0
	}
	h.answer = answer
	h.recent = append(h.recent[max(len(h.recent)+1-answersKept, 0):], answer)
}

// verdictOn decides whether a connection to an IP address and port stays open.
func (h history) verdictOn(target string) verdict {
	hasTarget := func(answer []string) bool { return slices.Contains(answer, target) }
	switch {
	case h.failure != nil:
		return askAgain
	case hasTarget(h.answer):
		return confirmed
	case h.changes > 1 && slices.ContainsFunc(h.recent, hasTarget):
		return askAgain // a slow name server that rotates its answers would otherwise end every connection
	default:
		return moved
	}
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

// watchUnlessConfirmed makes a connection to an earlier answer depend on the next one, beginning with lookup l.
func (d *Dialer) watchUnlessConfirmed(address string, n *name, l *lookup, made attempt) net.Conn {
	select {
	case <-l.done:
		if slices.Contains(l.answer, made.address) {
			return made.conn
		}
	default:
	}
	ctx, cancel := context.WithCancel(d.Lifetime)
	go d.closeIfMoved(ctx, address, n, l, made)
	return &watchedConn{made.conn, cancel}
}

// closeIfMoved repeats the lookup until it has a verdict on a connection.
func (d *Dialer) closeIfMoved(ctx context.Context, address string, n *name, l *lookup, made attempt) {
	for {
		select {
		case <-l.done:
		case <-ctx.Done():
			return
		}
		d.mu.Lock()
		result := n.verdictOn(made.address)
		d.mu.Unlock()
		if result == moved {
			made.conn.Close()
		}
		if result != askAgain {
			return
		}
		select {
		case <-time.After(recheckInterval):
		case <-ctx.Done():
			return
		}
		n, l = d.startLookup(address)
	}
}
