package transport

import (
	"errors"
	"net"
	"os"
	"sync/atomic"
	"time"
)

// watchdog detects a connection on which requests wait and nothing arrives.
//
// A successful write only shows that the local buffer had room, so heartbeats must not keep a
// dead connection open. Only the first request after the last received byte counts as progress
// while it is written: the peer cannot reply before it has all of that request.
type watchdog struct {
	origin     time.Time
	progress   atomic.Int64 // nanoseconds from origin to the latest progress
	hasRequest atomic.Bool  // a request was written since the last received byte
}

// reset restarts the timeout.
func (w *watchdog) reset() { w.progress.Store(int64(time.Since(w.origin))) }

func (w *watchdog) deadline() time.Time {
	return w.origin.Add(time.Duration(w.progress.Load()) + silence)
}

// claim reports whether the request that is being written is the one that counts as progress.
func (w *watchdog) claim() bool { return !w.hasRequest.Swap(true) }

// replyReader reads a line's connection, and fails when the line's watchdog expires.
type replyReader struct {
	conn net.Conn
	line *line
}

// Read implements io.Reader.
func (r replyReader) Read(b []byte) (int, error) {
	watch := &r.line.watch
	for {
		r.conn.SetReadDeadline(watch.deadline())
		n, err := r.conn.Read(b)
		switch {
		case n > 0:
			watch.hasRequest.Store(false)
			watch.reset()
			return n, nil // a lasting error comes again
		case !errors.Is(err, os.ErrDeadlineExceeded):
			return 0, err
		case r.line.isIdle():
			watch.reset()
		case !time.Now().Before(watch.deadline()):
			return 0, err
		}
	}
}

// receiptInterval is how often a server confirms that a long request is still arriving.
const receiptInterval = time.Second

// requestReader reads an accepted connection. While one request takes long to arrive, it sends
// empty replies: the sender's socket buffer may have taken the whole request long before.
type requestReader struct {
	conn    net.Conn
	slot    *connSlot
	replies chan<- frame
	since   time.Time // of the request's first read or the latest receipt; zero between requests
}

// Read implements io.Reader.
func (r *requestReader) Read(b []byte) (int, error) {
	n, err := r.conn.Read(b)
	now := time.Now()
	r.slot.used.Store(now.UnixNano())
	if r.since.IsZero() {
		r.since = now
	} else if now.Sub(r.since) >= receiptInterval {
		r.since = now
		select {
		case r.replies <- frame{}:
		default: // the queued replies serve the same purpose
		}
	}
	return n, err
}
