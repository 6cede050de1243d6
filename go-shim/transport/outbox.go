package transport

import (
	"bufio"
	"net"
	"runtime"
	"time"
)

const (
	// queueLength is how many frames may wait for a connection.
	queueLength = 1024
	// writeBytes is the most that one write has.
	writeBytes = 64 << 10
)

// outbox is the write side of a connection for requests. One goroutine writes the queued frames, in their order, so
// that many share a system call.
type outbox struct {
	frames chan frame
	watch  *watchdog // gets the progress; nil on an accepted connection
}

func newOutbox(watch *watchdog) *outbox {
	return &outbox{frames: make(chan frame, queueLength), watch: watch}
}

// tryQueue takes a frame unless the queue is full.
func (o *outbox) tryQueue(f frame) (isTaken bool) {
	select {
	case o.frames <- f:
		return true
	default:
		return false
	}
}

// queue waits until the queue takes a frame, or stop is closed.
func (o *outbox) queue(f frame, stop <-chan struct{}) {
	select {
	case o.frames <- f:
	case <-stop:
	}
}

func (o *outbox) hasQueue() bool { return len(o.frames) > 0 }

// run writes the queued frames until stop is closed or a write fails. It flushes when no frame is
// queued or about to be, because one system call costs as much as many frames.
func (o *outbox) run(conn net.Conn, stop <-chan struct{}) error {
	if o.watch == nil { // a watchdog knows better, because the receiver confirms a request that arrives slowly
		conn = deadlineConn{conn}
	}
	w := bufio.NewWriterSize(conn, writeBytes)
	header := new([frameHeader]byte)
	for {
		if !o.hasQueue() && w.Buffered() > 0 {
			runtime.Gosched()
		}
		if !o.hasQueue() {
			if err := w.Flush(); err != nil {
				return err
			}
		}
		select {
		case f := <-o.frames:
			if err := o.write(w, header, &f); err != nil {
				return err
			}
		case <-stop:
			return nil
		}
	}
}

func (o *outbox) write(w *bufio.Writer, header *[frameHeader]byte, f *frame) error {
	f.encodeHeader(header)
	if _, err := w.Write(header[:]); err != nil {
		return err
	}
	// Each part counts as progress, so that a slow link can carry a long frame.
	isProgress := false
	for rest := f.body; len(rest) > 0; {
		part := rest[:min(len(rest), writeBytes)]
		if _, err := w.Write(part); err != nil {
			return err
		}
		rest = rest[len(part):]
		isProgress = isProgress || o.watch != nil && o.watch.claim()
		if isProgress {
			o.watch.reset()
		}
	}
	return nil
}

// deadlineConn is a connection on which a write fails if the receiver reads nothing for too long.
type deadlineConn struct{ net.Conn }

// Write implements io.Writer.
func (c deadlineConn) Write(b []byte) (int, error) {
	_ = c.SetWriteDeadline(time.Now().Add(silence)) // the write reports a closed connection
	return c.Conn.Write(b)
}
