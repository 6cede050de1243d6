package transport

import (
	"bufio"
	"net"
	"runtime"
	"sync"
	"time"
)

const (
	// queueLength is how many frames may wait for a connection.
	queueLength = 1024
	// writeBytes is the most that one write has, and the longest body that its sender writes itself.
	writeBytes = 64 << 10
)

// outbox is the write side of a connection for requests. Frames leave in the order of the calls that take them.
//
// One goroutine writes the queued frames, so that many share a system call. Waking it costs more than a write, and a
// leader would begin its Save before its requests have left. So on a quiet connection, the sender writes a frame itself.
type outbox struct {
	frames chan frame
	watch  *watchdog // gets the progress; nil on an accepted connection

	mu        sync.Mutex // held during writeNow
	conn      net.Conn   // nil until run has begun
	socket    *socket    // below conn; without one, all frames are queued
	unwritten int        // frames that were queued, and that the system has not taken yet
	buffer    []byte     // of writeNow
}

func newOutbox(watch *watchdog) *outbox {
	return &outbox{frames: make(chan frame, queueLength), watch: watch}
}

// writeNow takes a frame if that is short and no other waits. It never waits for the network.
func (o *outbox) writeNow(f frame) (isTaken bool) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.socket == nil || o.unwritten > 0 || len(f.body) > writeBytes {
		return false
	}
	var header [frameHeader]byte
	o.buffer = append(append(o.buffer[:0], header[:]...), f.body...)
	f.encodeHeader((*[frameHeader]byte)(o.buffer))
	if o.watch != nil && o.watch.claim() {
		o.watch.reset()
	}
	if _, err := o.conn.Write(o.buffer); err != nil || o.socket.hasRest() {
		o.unwritten++
		o.frames <- frame{isWritten: true} // run sends the rest, or finds the failure
	}
	return true
}

// tryQueue takes a frame unless the queue is full.
func (o *outbox) tryQueue(f frame) (isTaken bool) {
	o.mu.Lock()
	defer o.mu.Unlock()
	select {
	case o.frames <- f:
		o.unwritten++
		return true
	default:
		return false
	}
}

// queue waits until the queue takes a frame, or stop is closed.
func (o *outbox) queue(f frame, stop <-chan struct{}) {
	o.countUnwritten(1)
	select {
	case o.frames <- f:
	case <-stop:
	}
}

func (o *outbox) hasQueue() bool { return len(o.frames) > 0 }

func (o *outbox) countUnwritten(change int) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.unwritten += change
}

// run writes the queued frames until stop is closed or a write fails. It flushes when no frame is
// queued or about to be, because one system call costs as much as many frames.
func (o *outbox) run(conn net.Conn, stop <-chan struct{}) error {
	o.mu.Lock()
	o.conn, o.socket = conn, socketOf(conn)
	if o.socket != nil {
		o.socket.stopWaiting()
	}
	o.mu.Unlock()
	w := bufio.NewWriterSize(waitingWriter{o}, writeBytes)
	header := new([frameHeader]byte)
	for taken := 0; ; taken++ {
		if !o.hasQueue() && w.Buffered() > 0 {
			runtime.Gosched()
		}
		if !o.hasQueue() {
			if err := w.Flush(); err != nil {
				return err
			}
			o.countUnwritten(-taken)
			taken = 0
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
	if f.isWritten {
		_, err := waitingWriter{o}.Write(nil)
		return err
	}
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

// waitingWriter is the writer of outbox.run.
type waitingWriter struct{ *outbox }

// Write returns when the system has taken b, and all that was written before.
func (w waitingWriter) Write(b []byte) (int, error) {
	if w.watch == nil { // a watchdog knows better, because the receiver confirms a request that arrives slowly
		w.conn.SetWriteDeadline(time.Now().Add(silence))
	}
	n, err := w.conn.Write(b)
	if err == nil && w.socket != nil {
		err = w.socket.drain()
	}
	return n, err
}
