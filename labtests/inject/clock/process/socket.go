package process

import (
	"io"
	"net"
	"os"
	"slices"
	"sync"
	"syscall"
	"time"
)

// latency is how long data takes through a socket. It keeps a tester that polls a server
// from stopping the virtual clock.
const latency = 40 * time.Microsecond

// throttle returns how much longer a request of the tester takes. Begin sets it.
var throttle = func() time.Duration { return 0 }

// listener is a listening Unix socket in memory.
type listener struct {
	owner   *Process
	addr    *net.UnixAddr
	changed *sync.Cond // on system.mu, like everything below
	backlog []*conn
	closed  bool
}

// enter locks the system for an operation of the caller's process on a Unix socket.
func enter(network string) *Process {
	Check()
	p := current().process
	if network != "unix" || p == nil {
		unsupported("the harness opens a %s socket that labrun cannot simulate", network)
	}
	system.mu.Lock()
	return p
}

// leave unlocks the system. A killed process does not get to see the operation's result.
func leave() {
	system.mu.Unlock()
	Check()
}

// Listen replaces net.Listen. It listens on a simulated Unix socket, which exists only in memory.
func Listen(network, address string) (net.Listener, error) {
	p := enter(network)
	defer leave()
	l := &listener{owner: p, addr: &net.UnixAddr{Name: address, Net: network}, changed: sync.NewCond(&system.mu)}
	if system.listeners[address] != nil {
		return nil, &net.OpError{Op: "listen", Net: network, Addr: l.addr, Err: syscall.EADDRINUSE}
	}
	if system.listeners == nil {
		system.listeners = map[string]*listener{}
	}
	system.listeners[address] = l
	p.hold(l)
	return l, nil
}

// Dial replaces net.Dial. It connects to a simulated Unix socket that [Listen] has created.
func Dial(network, address string) (net.Conn, error) {
	p := enter(network)
	defer leave()
	l := system.listeners[address]
	if l == nil {
		return nil, &net.OpError{Op: "dial", Net: network, Addr: &net.UnixAddr{Name: address, Net: network}, Err: syscall.ENOENT}
	}
	near, far := newConn(p, l.addr), newConn(l.owner, l.addr)
	near.peer, far.peer, near.throttled = far, near, p.Pid == 0
	l.backlog = append(l.backlog, far)
	l.changed.Broadcast()
	return near, nil
}

// DialTimeout replaces net.DialTimeout. It ignores the timeout and calls [Dial], which never
// blocks.
func DialTimeout(network, address string, _ time.Duration) (net.Conn, error) {
	return Dial(network, address)
}

// Remove replaces os.Remove, but never removes a socket file. Simulated sockets have no files, so
// any socket file that exists belongs to another program, such as a test that runs in parallel.
func Remove(name string) error {
	if info, err := os.Lstat(name); err == nil && info.Mode()&os.ModeSocket != 0 {
		return nil
	}
	return os.Remove(name)
}

func (l *listener) Addr() net.Addr { return l.addr }

func (l *listener) Accept() (net.Conn, error) {
	system.mu.Lock()
	defer leave()
	for len(l.backlog) == 0 && !l.closed {
		l.changed.Wait()
	}
	if l.closed {
		return nil, net.ErrClosed
	}
	c := l.backlog[0]
	l.backlog = l.backlog[1:]
	return c, nil
}

func (l *listener) Close() error {
	system.mu.Lock()
	defer system.mu.Unlock()
	if l.closed {
		return net.ErrClosed
	}
	l.closed = true
	for _, c := range l.backlog {
		c.close()
	}
	delete(system.listeners, l.addr.Name)
	delete(l.owner.resources, l)
	l.changed.Broadcast()
	return nil
}

// conn is one end of a connection. Its buffer has no limit, so Write does not block.
type conn struct {
	owner     *Process
	addr      net.Addr
	peer      *conn
	throttled bool       // it carries the tester's requests
	changed   *sync.Cond // on system.mu, like everything below
	inbox     []chunk
	closed    bool
}

// chunk is the data of one Write.
type chunk struct {
	data    []byte
	arrival time.Time
}

func newConn(owner *Process, addr net.Addr) *conn {
	c := &conn{owner: owner, addr: addr, changed: sync.NewCond(&system.mu)}
	owner.hold(c)
	return c
}

func (c *conn) Read(buffer []byte) (int, error) {
	system.mu.Lock()
	defer leave()
	for {
		switch {
		case c.closed:
			return 0, net.ErrClosed
		case len(c.inbox) == 0 && c.peer.closed:
			return 0, io.EOF
		case len(c.inbox) == 0:
			c.changed.Wait()
		case time.Now().Before(c.inbox[0].arrival):
			wait := time.Until(c.inbox[0].arrival)
			system.mu.Unlock()
			time.Sleep(wait)
			system.mu.Lock()
		default:
			first := &c.inbox[0]
			n := copy(buffer, first.data)
			if first.data = first.data[n:]; len(first.data) == 0 {
				c.inbox = c.inbox[1:]
			}
			return n, nil
		}
	}
}

func (c *conn) Write(data []byte) (int, error) {
	delay := latency
	if c.throttled {
		delay += throttle()
	}
	system.mu.Lock()
	defer leave()
	switch {
	case c.closed:
		return 0, net.ErrClosed
	case c.peer.closed:
		return 0, syscall.EPIPE
	case len(data) > 0:
		c.peer.inbox = append(c.peer.inbox, chunk{slices.Clone(data), time.Now().Add(delay)})
		c.peer.changed.Broadcast()
	}
	return len(data), nil
}

func (c *conn) Close() error {
	system.mu.Lock()
	defer system.mu.Unlock()
	if c.closed {
		return net.ErrClosed
	}
	c.close()
	return nil
}

func (c *conn) close() {
	c.closed, c.inbox = true, nil
	delete(c.owner.resources, c)
	c.changed.Broadcast()
	c.peer.changed.Broadcast()
}

func (c *conn) LocalAddr() net.Addr  { return c.addr }
func (c *conn) RemoteAddr() net.Addr { return c.addr }

func (c *conn) SetReadDeadline(t time.Time) error  { return c.SetDeadline(t) }
func (c *conn) SetWriteDeadline(t time.Time) error { return nil }

func (c *conn) SetDeadline(t time.Time) error {
	if !t.IsZero() {
		unsupported("the harness sets a deadline on a socket")
	}
	return nil
}
