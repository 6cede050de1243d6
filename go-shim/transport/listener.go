package transport

import (
	"errors"
	"fmt"
	"log/slog"
	"net"
	"reflect"
	"sync"
	"time"

	"pontoon.dev/go-shim/internal/transporterr"
)

const (
	// The pause after an error of Accept is a tenth of the time for which it has been failing, within these bounds.
	acceptPauseMin, acceptPauseMax = time.Millisecond, 200 * time.Millisecond
	// queuedFailures is how many failures in a row are taken for queued connections that the listener has rejected.
	// That time begins only after them.
	queuedFailures = 256
	// acceptWaitMin is the duration from which a call of Accept counts as having waited for a connection.
	acceptWaitMin = time.Millisecond
	// listenerEndedAfter is how long Accept must fail without waiting until the listener counts as ended. It
	// counts as working again when a call succeeds, or has waited this long.
	listenerEndedAfter = 2 * time.Second
)

// listening has the open transport of each listener that can be compared. A call of Accept can outlive its
// transport, and then takes a connection that is meant for the next one on that listener.
var listening sync.Map

// Address returns the address on which the transport listens. It is empty if Options.Listener has none.
func (t *TCP) Address() (address string) {
	defer func() { _ = recover() }() // a listener's Addr may be nil, or come from an embedded nil
	return t.listener.Addr().String()
}

// startAccepting takes connections until Close.
func (t *TCP) startAccepting() {
	if isComparable(t.listener) {
		listening.Store(t.listener, t)
	}
	t.acceptEnded = t.inBackground(t.accept)
}

// accept gives up after no error, because listeners use the same errors for their end and for one bad connection.
func (t *TCP) accept() {
	var streak acceptStreak
	for t.ctx.Err() == nil {
		began := time.Now()
		conn, err := t.listener.Accept()
		if err == nil && conn == nil {
			err = errors.New("the listener returned neither a connection nor an error")
		}
		if err == nil {
			streak = acceptStreak{}
			t.listenerFailure.Store(nil)
			t.deliver(comparableConn(conn))
		} else if t.ctx.Err() == nil {
			t.pauseAfterFailure(&streak, err, began)
		}
	}
}

// deliver serves a connection. After Close it goes to the listener's next transport, or is closed.
func (t *TCP) deliver(conn net.Conn) {
	if t.serve(conn) {
		return
	}
	if isComparable(t.listener) {
		next, isOpen := listening.Load(t.listener)
		if isOpen && next.(*TCP).serve(conn) {
			return
		}
	}
	conn.Close()
}

// pauseAfterFailure reports the error of a call of Accept, and waits until the next call is due.
func (t *TCP) pauseAfterFailure(streak *acceptStreak, err error, began time.Time) {
	now, hadEnded := time.Now(), streak.hasEnded
	pause := streak.add(err, began, now)
	if streak.hasEnded {
		t.listenerFailure.Store(&listenerFailure{err, now})
	}
	switch {
	case !streak.hasEnded:
		t.options.Logger.Log(t.ctx, t.acceptWarnings.level(err), "transport: cannot accept a connection", "reason", err)
	case !hadEnded && t.acceptWarnings.level(transporterr.ErrListenerEnded) == slog.LevelWarn:
		t.options.Logger.Error(transporterr.ErrListenerEnded.Error(), "reason", err)
	}
	select {
	case <-time.After(pause):
	case <-t.ctx.Done():
	}
}

// acceptStreak is a series of calls of Accept that have failed without waiting for a connection.
type acceptStreak struct {
	count    int
	since    time.Time
	hasEnded bool // the listener seems to have ended for good
}

// add records a call that ran from began to now and failed, and returns the pause before the next.
func (s *acceptStreak) add(err error, began, now time.Time) time.Duration {
	waitMin := acceptWaitMin
	if s.hasEnded {
		waitMin = listenerEndedAfter
	}
	if s.since.IsZero() || now.Sub(began) >= waitMin {
		*s = acceptStreak{since: now}
	}
	s.count++
	if s.count <= queuedFailures && !errors.Is(err, net.ErrClosed) {
		s.since = now
	}
	failingFor := now.Sub(s.since)
	s.hasEnded = isEndOfListener(err, failingFor)
	return min(max(failingFor/10, acceptPauseMin), acceptPauseMax)
}

// isEndOfListener decides whether a listener whose Accept has been failing will accept nothing more.
func isEndOfListener(err error, failingFor time.Duration) bool {
	var temporary interface{ Temporary() bool }
	switch {
	case errors.Is(err, net.ErrClosed):
		return failingFor > 0 // a single one may be about a connection
	case errors.As(err, &temporary) && temporary.Temporary():
		return false // such as a lack of file descriptors
	default:
		return failingFor >= listenerEndedAfter
	}
}

// listenerFailure is the latest error of a listener that has ended.
type listenerFailure struct {
	cause error
	at    time.Time
}

// ListenerError returns an error while the listener has ended, so that no server can connect to this one.
// It does not block. raft.Node.Health includes that error, also if the node's transport only embeds the Group.
func (g *Group) ListenerError() error {
	failure := g.tcp.listenerFailure.Load()
	if failure == nil || time.Since(failure.at) >= listenerEndedAfter {
		return nil
	}
	return fmt.Errorf("%w: %w: restart the server with an open listener", transporterr.ErrListenerEnded, failure.cause)
}

// isComparable reports whether a value can be the key of a map.
func isComparable(value any) bool { return reflect.ValueOf(value).Comparable() }

// comparableConn wraps a connection that cannot be compared, such as a struct with a function in it.
func comparableConn(conn net.Conn) net.Conn {
	if isComparable(conn) {
		return conn
	}
	return &struct{ net.Conn }{conn}
}

// closeAfterDeadline enforces a deadline that is due after timeout on a connection that ignores deadlines.
func closeAfterDeadline(conn net.Conn, timeout time.Duration) *time.Timer {
	return time.AfterFunc(timeout+time.Second, func() { conn.Close() })
}
