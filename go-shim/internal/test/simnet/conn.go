package simnet

import (
	"bytes"
	"io"
	"net"
	"os"
	"sync"
	"syscall"
	"time"
)

const (
	// BufferBytes is the size of a connection's send buffer, and of its receive window.
	BufferBytes = 64 << 10
	// A connection takes a link of limited bandwidth for one segment at a time, which lasts at most
	// 1/segmentsPerSecond of a second.
	segmentsPerSecond = 10
)

// stream is one direction of a connection. The network's mu guards it.
type stream struct {
	network *Network
	path    *path
	epoch   int // the network's, when the connection was made

	unread                       bytes.Buffer
	read, arrived, sent, written int // positions in the stream, in ascending order
	isSending                    bool
	lastArrival                  time.Time
	isEndSent, hasEndArrived     bool
	isReset                      bool // the writer has learned that the reader is closed

	reader, writer side
}

// side is the reading or the writing end of a stream.
type side struct {
	changed  sync.Cond
	isClosed bool
	deadline time.Time
	timer    *time.Timer
}

func (n *Network) newStream(from, to address) *stream {
	s := &stream{network: n, path: n.path(from.host(), to.host()), epoch: n.epoch}
	s.reader.changed.L, s.writer.changed.L = &n.mu, &n.mu
	return s
}

// after calls f with the network locked.
func (s *stream) after(delay time.Duration, f func()) *time.Timer {
	// In a synctest bubble, a timer that is already due can crash Go's race detector.
	return time.AfterFunc(max(delay, time.Nanosecond), func() {
		s.network.mu.Lock()
		defer s.network.mu.Unlock()
		f()
	})
}

// send puts the next segment on the link, if there is one and the receiver has room for it.
func (s *stream) send() {
	if s.epoch != s.network.epoch {
		return
	}
	size := min(s.written, s.read+BufferBytes) - s.sent
	if s.isSending || s.isEndSent || s.isReset || size == 0 && (!s.writer.isClosed || s.sent < s.written) {
		return
	}
	link := s.network.link(s.path.from, s.path.to)
	if link.Down {
		s.pause(retransmission)
		return
	}
	departure := time.Now()
	if link.BytesPerSecond > 0 {
		size = min(size, max(link.BytesPerSecond/segmentsPerSecond, 1))
		departure = later(departure, s.path.busyUntil).Add(time.Duration(size) * time.Second / time.Duration(link.BytesPerSecond))
		s.path.busyUntil = departure
		s.pause(time.Until(departure))
	}
	s.sent += size
	s.path.sent += int64(size)
	s.isEndSent = s.writer.isClosed && s.sent == s.written
	s.writer.changed.Broadcast()
	s.lastArrival = later(s.lastArrival, departure.Add(link.Delay))
	position, isEnd := s.sent, s.isEndSent
	s.after(time.Until(s.lastArrival), func() {
		s.arrived, s.hasEndArrived = max(s.arrived, position), s.hasEndArrived || isEnd
		s.reader.changed.Broadcast()
		s.resetIfUnread()
	})
}

// pause delays the next segment.
func (s *stream) pause(delay time.Duration) {
	s.isSending = true
	s.after(delay, func() {
		s.isSending = false
		s.send()
	})
}

// resetIfUnread makes the writer fail if data has reached a reader that is closed.
func (s *stream) resetIfUnread() {
	if !s.reader.isClosed || s.arrived == s.read || s.isReset {
		return
	}
	if s.network.link(s.path.to, s.path.from).Down {
		s.read = s.arrived // the reset is lost, and the next segment causes another
		s.send()
		return
	}
	s.isReset = true
	s.writer.changed.Broadcast()
}

func later(a, b time.Time) time.Time {
	if a.After(b) {
		return a
	}
	return b
}

// await waits at one side of the stream until isReady returns true.
func (s *stream) await(at *side, isReady func() bool) error {
	for {
		switch {
		case at.isClosed:
			return net.ErrClosed
		case !at.deadline.IsZero() && !time.Now().Before(at.deadline):
			return os.ErrDeadlineExceeded
		case isReady():
			return nil
		case at.deadline.IsZero():
		case at.timer == nil:
			at.timer = s.after(time.Until(at.deadline), at.changed.Broadcast)
		default:
			at.timer.Reset(time.Until(at.deadline))
		}
		at.changed.Wait()
	}
}

// conn is one end of a connection.
type conn struct {
	local, remote address
	in, out       *stream
}

func (c *conn) LocalAddr() net.Addr  { return c.local }
func (c *conn) RemoteAddr() net.Addr { return c.remote }

func (c *conn) Read(b []byte) (int, error) {
	s := c.in
	s.network.mu.Lock()
	defer s.network.mu.Unlock()
	if err := s.await(&s.reader, func() bool { return s.arrived > s.read || s.hasEndArrived }); err != nil {
		return 0, err
	}
	if s.arrived == s.read {
		return 0, io.EOF
	}
	count := copy(b, s.unread.Next(min(len(b), s.arrived-s.read)))
	s.read += count
	s.send()
	return count, nil
}

func (c *conn) Write(b []byte) (count int, err error) {
	s := c.out
	s.network.mu.Lock()
	defer s.network.mu.Unlock()
	room := func() int { return BufferBytes - (s.written - s.sent) }
	for count < len(b) {
		if err := s.await(&s.writer, func() bool { return room() > 0 || s.isReset }); err != nil {
			return count, err
		}
		if s.isReset {
			return count, syscall.ECONNRESET
		}
		size := min(len(b)-count, room())
		s.unread.Write(b[count : count+size])
		s.written, count = s.written+size, count+size
		s.send()
	}
	return count, nil
}

// Close still sends what was written, as TCP does.
func (c *conn) Close() error {
	c.in.network.mu.Lock()
	defer c.in.network.mu.Unlock()
	if c.in.reader.isClosed {
		return net.ErrClosed
	}
	c.close()
	return nil
}

func (c *conn) close() {
	for _, at := range []*side{&c.in.reader, &c.out.writer} {
		at.isClosed = true
		at.changed.Broadcast()
	}
	c.in.resetIfUnread()
	c.out.send()
}

func (c *conn) SetDeadline(t time.Time) error      { return c.setDeadline(t, &c.in.reader, &c.out.writer) }
func (c *conn) SetReadDeadline(t time.Time) error  { return c.setDeadline(t, &c.in.reader) }
func (c *conn) SetWriteDeadline(t time.Time) error { return c.setDeadline(t, &c.out.writer) }

func (c *conn) setDeadline(t time.Time, sides ...*side) error {
	c.in.network.mu.Lock()
	defer c.in.network.mu.Unlock()
	for _, at := range sides {
		at.deadline = t
		at.changed.Broadcast()
	}
	return nil
}
