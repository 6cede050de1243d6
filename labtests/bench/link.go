package main

import (
	"bytes"
	"net"
	"sync"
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
type link struct {
	listener net.Listener
	target   string

	mu sync.Mutex
	conditions
	busyUntil time.Time
	carried   int64 // bytes toward the server
}

// newLink listens on address. Its connections end with those of the servers.
func newLink(address, target string) (*link, error) {
	listener, err := net.Listen("tcp", address)
	if err != nil {
		return nil, err
	}
	l := &link{listener: listener, target: target}
	go func() {
		for {
			conn, err := listener.Accept()
			if err != nil {
				return
			}
			go l.serve(conn)
		}
	}()
	return l, nil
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
	to, err := net.Dial("tcp", l.target)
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
