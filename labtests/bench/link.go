package main

import (
	"bytes"
	"net"
	"sync"
	"syscall"
	"time"
)

// conditions describe the link to a server. The zero value adds no delay and no limit.
type conditions struct {
	roundTrip time.Duration
	megabits  int // per second, toward the server
}

func (c conditions) bytesPerSecond() float64 { return float64(c.megabits) * 1e6 / 8 }

const (
	// linkQueue is how much data may wait for a link. The rest stays in the senders' sockets.
	linkQueue = 20 * time.Millisecond
	// packetTime is how long one connection may occupy a link before another gets its turn.
	packetTime = time.Millisecond
)

// link is a TCP proxy in front of a server. All connections to the server share its bandwidth,
// which is why it is not Toxiproxy: that limits each connection, and so favors a system with many.
//
// It stands for a network, so it hides that it is a proxy: it keeps each connection's source port, and
// refuses connections while its server is down.
type link struct {
	listener net.Listener
	target   string
	isDown   bool

	mu sync.Mutex
	conditions
	busyUntil time.Time
	carried   int64 // bytes toward the server
}

// newLink listens on address. Its connections end with those of the servers.
func newLink(address, target string) (*link, error) {
	l := &link{target: target}
	return l, l.listen(address)
}

func (l *link) listen(address string) error {
	listener, err := net.Listen("tcp", address)
	if err != nil {
		return err
	}
	l.listener, l.isDown = listener, false
	go func() {
		for {
			conn, err := listener.Accept()
			if err != nil {
				return
			}
			go l.serve(conn)
		}
	}()
	return nil
}

// refuse and resume follow the death and the restart of the link's server. A nil link does nothing.
func (l *link) refuse() {
	if l != nil {
		l.isDown = true
		_ = l.listener.Close()
	}
}

func (l *link) resume() error {
	if l == nil || !l.isDown {
		return nil
	}
	return l.listen(l.listener.Addr().String())
}

func (l *link) delay() time.Duration {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.roundTrip
}

// dial connects to the server from another loopback address with the client's port. Where that is not
// possible, as on macOS, the server can tell that there is a proxy.
func (l *link) dial(client net.Addr) (net.Conn, error) {
	dialer := net.Dialer{LocalAddr: &net.TCPAddr{IP: net.IPv4(127, 0, 0, 2), Port: client.(*net.TCPAddr).Port}}
	dialer.Control = func(_, _ string, raw syscall.RawConn) error {
		return raw.Control(func(fd uintptr) { _ = syscall.SetsockoptInt(int(fd), syscall.SOL_SOCKET, syscall.SO_REUSEADDR, 1) })
	}
	if conn, err := dialer.Dial("tcp", l.target); err == nil {
		return conn, nil
	}
	return net.Dial("tcp", l.target)
}

func (l *link) set(c conditions) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.conditions = c
}

func (l *link) bytes() int64 {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.carried
}

func (l *link) serve(from net.Conn) {
	time.Sleep(l.delay()) // TCP's handshake
	to, err := l.dial(from.RemoteAddr())
	if err != nil {
		_ = from.Close()
		return
	}
	go l.forward(to, from, false)
	l.forward(from, to, true)
}

// packet is data that is due at the far end of a link.
type packet struct {
	data []byte
	due  time.Time
}

// forward copies one direction of a connection, and then closes the receiving side.
func (l *link) forward(from, to net.Conn, isInbound bool) {
	packets := make(chan packet, 4096)
	defer close(packets)
	go deliver(packets, to)
	buffer := make([]byte, 128<<10)
	for size := 4 << 10; ; {
		n, err := from.Read(buffer[:min(size, len(buffer))])
		if err != nil {
			// The end takes half a round trip. A refusal cannot be delayed, so its round trip is added here.
			packets <- packet{due: time.Now().Add(l.delay() * 3 / 2)}
			return
		}
		sent, c := l.reserve(n, isInbound)
		packets <- packet{bytes.Clone(buffer[:n]), sent.Add(c.roundTrip / 2)}
		if size = len(buffer); c.megabits > 0 {
			size = max(1500, int(c.bytesPerSecond()*packetTime.Seconds()))
			time.Sleep(time.Until(sent) - linkQueue)
		}
	}
}

// reserve returns when n more bytes will have left the near end of the link.
func (l *link) reserve(n int, isInbound bool) (time.Time, conditions) {
	l.mu.Lock()
	defer l.mu.Unlock()
	now := time.Now()
	if !isInbound {
		return now, l.conditions
	}
	l.carried += int64(n)
	if l.busyUntil.Before(now) {
		l.busyUntil = now
	}
	if l.megabits > 0 {
		l.busyUntil = l.busyUntil.Add(time.Duration(float64(n) / l.bytesPerSecond() * float64(time.Second)))
	}
	return l.busyUntil, l.conditions
}

// deliver writes each packet when it is due. After an error it discards the rest.
func deliver(packets <-chan packet, to net.Conn) {
	timer, err := newPreciseTimer()
	if err == nil {
		defer timer.close()
		for p := range packets {
			timer.sleep(time.Until(p.due))
			if _, err := to.Write(p.data); err != nil {
				break
			}
		}
	}
	_ = to.Close()
	for range packets {
	}
}
