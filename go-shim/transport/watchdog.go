package transport

import (
	"errors"
	"net"
	"os"
	"sync/atomic"
	"time"
)

// watchdog detects a connection on which requests wait and nothing arrives. README.md has the rules.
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
			r.line.silentRounds.Store(0)
			r.line.reads.Add(1)
			r.line.to.isHeard.Store(true)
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

// receiptInterval is how often a server confirms that it is receiving or handling a request.
const receiptInterval = time.Second

// sendReceipts sends empty replies while requests arrive or are being handled, until stop is closed.
func sendReceipts(slot *connSlot, handling, stop <-chan struct{}, replies *outbox) {
	for {
		select {
		case <-stop:
			return
		case now := <-time.After(receiptInterval):
			isInUse := len(handling) > 0 || now.UnixNano()-slot.used.Load() < int64(receiptInterval)
			if isInUse && !replies.hasQueue() && len(handling) < cap(handling) {
				replies.queue(frame{}, stop)
			}
		}
	}
}

// requestReader reads an accepted connection, and notes when bytes arrive.
type requestReader struct {
	conn net.Conn
	slot *connSlot
	from *sender
}

// Read implements io.Reader.
func (r requestReader) Read(b []byte) (int, error) {
	n, err := r.conn.Read(b)
	r.slot.used.Store(time.Now().UnixNano())
	r.from.isHeard.Store(true)
	return n, err
}
