package transport

import (
	"fmt"
	"net"
	"sync/atomic"
	"time"

	"pontoon.dev/go-shim/internal/goexit"
)

// These bound the waits of Close for the program's own listener and connections.
const (
	// listenerHeadStart is for closing the listener first, so that a peer whose connection ends is refused a new one.
	listenerHeadStart    = 100 * time.Millisecond
	acceptEndTimeout     = 500 * time.Millisecond
	listenerCloseTimeout = 3 * time.Second
	// connCloseTimeout exceeds the 5 s for which crypto/tls tries to send its last alert.
	connCloseTimeout = 6 * time.Second
)

// Close closes the listener and all connections, and waits for the transport's goroutines. It returns the
// listener's error.
//
// Close always waits for the calls of Peer.Handle in progress. With Options.Listener or Options.Dialer, it waits at
// most 0.5 s for Accept to return, 3 s for the listener's Close, and 6 s for the connections, and reports what is left.
func (t *TCP) Close() error {
	began := time.Now()
	t.cancel()
	if isComparable(t.listener) {
		listening.CompareAndDelete(t.listener, t)
	}
	var err error
	listenerClosed := t.inBackground(func() { err = t.listener.Close() })
	t.await(listenerClosed, began.Add(listenerHeadStart))
	t.closeConnections()
	isListenerClosed := t.await(listenerClosed, began.Add(listenerCloseTimeout))
	if !t.await(t.acceptEnded, time.Now().Add(acceptEndTimeout)) {
		t.options.Logger.Info("transport: closing the listener has not ended its Accept, so one goroutine keeps waiting there")
	}
	if !t.await(t.inBackground(t.running.Wait), began.Add(connCloseTimeout)) {
		t.options.Logger.Warn("transport: some connections or requests have not ended", "waited", connCloseTimeout)
	}
	t.handling.Wait()
	if !isListenerClosed {
		return fmt.Errorf("transport: the listener's Close has not returned after %v", listenerCloseTimeout)
	}
	return err
}

func (t *TCP) closeConnections() {
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, r := range t.remotes {
		r.short.close()
		r.long.close()
	}
	for conn := range t.conns {
		t.start(func() { abort(conn) })
	}
}

// abort also ends a Read that Close would leave waiting for the other side, as on a stream of some multiplexers.
func abort(conn net.Conn) error {
	conn.SetDeadline(time.Now())
	return conn.Close()
}

// dialedConn makes every Close an abort. Its readers renew their deadlines, so Read also fails by itself afterwards.
type dialedConn struct {
	net.Conn
	isClosed atomic.Bool
}

func (c *dialedConn) Close() error {
	c.isClosed.Store(true)
	return abort(c.Conn)
}

func (c *dialedConn) Read(b []byte) (int, error) {
	if c.isClosed.Load() {
		return 0, net.ErrClosed
	}
	n, err := c.Conn.Read(b)
	if err != nil && c.isClosed.Load() { // it may be the deadline of abort
		err = net.ErrClosed
	}
	return n, err
}

// await reports whether done is closed in time. The deadline applies only if the program's code can be the cause.
func (t *TCP) await(done <-chan struct{}, deadline time.Time) bool {
	var expired <-chan time.Time
	if t.options.Listener != nil || t.options.Dialer != nil {
		timer := time.NewTimer(time.Until(deadline))
		defer timer.Stop()
		expired = timer.C
	}
	select {
	case <-done:
		return true
	case <-expired:
		return false
	}
}

// inBackground runs f, and closes the result when it has returned.
func (t *TCP) inBackground(f func()) <-chan struct{} {
	done := make(chan struct{})
	go func() {
		defer close(done)
		goexit.Run(f, t.stopNodes)
	}()
	return done
}
