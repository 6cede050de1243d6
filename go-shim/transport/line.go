package transport

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"sync"
	"sync/atomic"
	"time"

	"pontoon.dev/go-shim/internal/stack"
	"pontoon.dev/go-shim/internal/transporterr"
)

const (
	// handshakeTimeout is how long a connection may take to begin.
	handshakeTimeout = 5 * time.Second
	// silence is how long a server may send nothing while requests wait, before its connection is closed.
	silence = 10 * time.Second
	// redial is the pause after a connection that failed; it doubles up to redialMax.
	redial, redialMax = 20 * time.Millisecond, time.Second
)

var (
	errRejected  = fmt.Errorf("%w: it has rejected the request, or its node does not run", ErrUnreachable)
	errQueueFull = fmt.Errorf("%w: too many requests wait for the connection", ErrUnreachable)
	errHungUp    = fmt.Errorf("%w: it has closed the connection, and its log may say why", ErrUnreachable)
	errSilent    = fmt.Errorf("%w: its connection has fallen silent: %w", ErrUnreachable, os.ErrDeadlineExceeded)
	errForgotten = fmt.Errorf("%w: its address was removed: %w", ErrUnreachable, net.ErrClosed)
	errNoAddress = fmt.Errorf("%w: %w", ErrUnreachable, transporterr.ErrNoAddress)
)

// line is a way to another server: a connection that is made again when it breaks.
type line struct {
	transport *TCP
	to        *remote
	stop      chan struct{} // closed when the line is given up
	watch     watchdog
	// silentRounds counts the rounds of keepConnections since a byte arrived, or a connection began or ended.
	silentRounds atomic.Int64
	unusedRounds atomic.Int64  // likewise, since the latest request
	reads        atomic.Uint64 // that have returned bytes

	mu         sync.Mutex
	closed     bool
	isDraining bool    // it closes when no request waits
	outbox     *outbox // of the present connection; nil unless one is open or being dialed
	rest       time.Duration
	notBefore  time.Time
	failure    error // why the latest connection ended
	number     uint32
	waiting    map[uint32]awaited

	conn         net.Conn      // nil until the handshake is sent
	roundTrip    time.Duration // from then to the first frame
	waitingBytes int
	isDropped    bool // keepConnections has closed conn

	cancelDial  context.CancelFunc // of the latest attempt
	tryingSince time.Time          // the first attempt since the server has last replied, or zero
	hasEnded    bool               // a connection or an attempt has ended
}

// awaited is a request that has no reply yet.
type awaited struct {
	done  func(reply []byte, err error)
	bytes int
}

func newLine(t *TCP, to *remote) *line {
	l := &line{transport: t, to: to, stop: make(chan struct{}), waiting: map[uint32]awaited{}}
	l.watch.origin = time.Now()
	l.silentRounds.Store(int64(pingAfter / upkeepRound)) // the next round connects
	return l
}

// send sends a request, or fails at once if the server is not reached.
func (l *line) send(group uint64, request []byte, done func(reply []byte, err error)) {
	if err := l.queue(frame{group: group, body: request}, done); err != nil {
		go done(nil, err)
	}
}

func (l *line) queue(request frame, done func(reply []byte, err error)) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	if err := l.open(); err != nil {
		return err
	}
	if len(l.waiting) == 0 {
		l.watch.reset()
	}
	l.unusedRounds.Store(0)
	l.number = max(l.number+1, 1) // 0 is the ID of no request
	request.number = uint64(l.number)
	if !l.outbox.tryQueue(request) {
		return errQueueFull
	}
	l.waiting[l.number] = awaited{done, len(request.body)}
	l.waitingBytes += len(request.body)
	return nil
}

// open starts a connection unless there is one. mu is held.
func (l *line) open() error {
	if l.closed || l.isDraining {
		return ErrUnreachable
	}
	if l.outbox == nil && time.Now().Before(l.notBefore) {
		return l.failure
	}
	if l.outbox == nil {
		outbox := newOutbox(&l.watch)
		l.outbox = outbox
		if l.tryingSince.IsZero() {
			l.tryingSince = time.Now()
		}
		ctx, cancel := context.WithCancel(l.transport.ctx)
		l.cancelDial = cancel
		l.transport.start(func() {
			defer cancel()
			l.run(ctx, outbox)
		})
	}
	return nil
}

// connect makes the connection before a request needs it.
func (l *line) connect() {
	l.mu.Lock()
	defer l.mu.Unlock()
	_ = l.open() // that request will report the failure
}

// run makes the connection and uses it until it breaks. The context covers only the dial.
func (l *line) run(ctx context.Context, outbox *outbox) {
	conn, err := l.transport.dial(ctx, l.to, l.transport.detourTo(l.to), greeting{purpose: forRequests, group: ownVersions.encode()})
	if err == nil {
		err = l.use(conn, outbox)
	}
	failure := errHungUp
	if !errors.Is(err, io.EOF) {
		failure = fmt.Errorf("%w: %w", ErrUnreachable, err)
	}
	l.mu.Lock()
	waiting := l.waiting
	switch {
	case l.isDropped: // the next connection is likely to work
		failure = errSilent
	case conn == nil && ctx.Err() != nil: // the next attempt takes another route
	case len(waiting) > 0: // an attempt that no request needed must not delay one
		l.rest = min(max(2*l.rest, redial), redialMax)
		l.notBefore, l.failure = time.Now().Add(l.rest), failure
	}
	l.hasEnded = true
	l.outbox, l.conn, l.isDropped = nil, nil, false
	l.waiting, l.waitingBytes = map[uint32]awaited{}, 0
	l.silentRounds.Store(0)
	l.closeIfDrained()
	l.mu.Unlock()
	for _, request := range waiting {
		go request.done(nil, failure) // as with a reply
	}
}

// use sends requests and delivers replies until the connection breaks or times out.
func (l *line) use(conn net.Conn, outbox *outbox) error {
	began := time.Now()
	l.mu.Lock()
	l.conn = conn
	l.silentRounds.Store(0)
	l.mu.Unlock()
	stop := make(chan struct{})
	l.watch.hasRequest.Store(false)
	l.watch.reset()
	l.transport.start(func() {
		outbox.run(conn, stop)
		conn.Close()
	})
	l.transport.start(func() {
		select {
		case <-l.stop:
		case <-stop:
		}
		conn.Close()
	})
	defer close(stop)
	replies := newFrameReader(replyReader{conn, l})
	first, err := replies.next()
	if err == nil {
		err = ownVersions.check(decodeVersions(first.group))
	}
	if err != nil {
		l.transport.logInvalidFrame(conn, err)
		return err
	}
	l.transport.noteConnected(l.to, conn, first.body)
	l.mu.Lock()
	l.roundTrip, l.tryingSince, l.rest = time.Since(began), time.Time{}, 0
	l.mu.Unlock()
	for err == nil {
		err = l.takeReply(replies)
	}
	l.transport.logInvalidFrame(conn, err)
	l.transport.noteDisconnected(l.to, err)
	return err
}

// takeReply reads a frame. If a request waits for it, a new goroutine calls that request's callback.
func (l *line) takeReply(replies *frameReader) error {
	reply, err := replies.next()
	if err != nil {
		return err
	}
	number := uint32(reply.number)
	l.mu.Lock()
	defer l.mu.Unlock()
	request := l.waiting[number]
	l.waitingBytes -= request.bytes
	delete(l.waiting, number)
	l.closeIfDrained()
	switch {
	case request.done == nil:
	case reply.failed:
		go request.done(nil, errRejected)
	default:
		go func() {
			stack.Grow()
			request.done(reply.body, nil)
		}()
	}
	return nil
}

// ping asks the other transport for a frame, if there is a connection. No node takes part.
func (l *line) ping() {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.conn != nil && !l.outbox.hasQueue() { // it would only wait behind the queued frames
		l.outbox.tryQueue(frame{group: pingGroup})
	}
}

// drop closes a connection, unless another has replaced it.
func (l *line) drop(conn net.Conn) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.conn == conn && !l.isDropped {
		l.isDropped = true
		l.transport.start(func() { conn.Close() }) // with TLS, this writes
	}
}

// endPause lets the next request make a connection immediately.
func (l *line) endPause() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.notBefore = time.Time{}
}

func (l *line) isDialing() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.outbox != nil && l.conn == nil
}

func (l *line) isIdle() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return len(l.waiting) == 0
}

func ignoreReply([]byte, error) {}

// repeat sends a copy of a request behind all others, if the line is in use.
func (l *line) repeat(group uint64, request []byte) {
	l.mu.Lock()
	isInUse := l.outbox != nil
	l.mu.Unlock()
	if isInUse {
		l.send(group, request, ignoreReply)
	}
}

// drain closes the line when its requests have their replies, or after a timeout. Their senders do not wait for that.
func (l *line) drain() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.isDraining = true
	l.closeIfDrained()
	if l.closed {
		return
	}
	for number, request := range l.waiting {
		go request.done(nil, errForgotten)
		l.waiting[number] = awaited{ignoreReply, request.bytes}
	}
	l.transport.start(func() {
		select {
		case <-l.stop:
		case <-l.transport.ctx.Done():
		case <-time.After(silence):
		}
		l.close()
	})
}

// closeIfDrained needs mu.
func (l *line) closeIfDrained() {
	if l.isDraining && len(l.waiting) == 0 {
		l.closeLocked()
	}
}

func (l *line) close() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.closeLocked()
}

func (l *line) closeLocked() {
	if !l.closed {
		l.closed = true
		close(l.stop)
	}
}
