package transport

import (
	"crypto/tls"
	"net"
	"sync"
	"syscall"
)

// socket is a TCP connection of the operating system, below TLS. After stopWaiting, a write never waits for the
// network. The socket keeps what the system does not take, until drain has written it.
type socket struct {
	*net.TCPConn
	raw  syscall.RawConn
	send func(fd int, b []byte) (int, error)

	mu         sync.Mutex
	neverWaits bool
	rest       []byte
	failure    error // of a send, after which it is unknown how much has left
}

// newSocket leaves any other kind of connection as it is.
func newSocket(conn net.Conn) net.Conn {
	if tcp, ok := conn.(*net.TCPConn); ok {
		if raw, err := tcp.SyscallConn(); err == nil {
			return &socket{TCPConn: tcp, raw: raw, send: sendNow}
		}
	}
	return conn
}

func sendNow(fd int, b []byte) (int, error) {
	return syscall.SendmsgN(fd, b, nil, nil, syscall.MSG_DONTWAIT)
}

// socketOf returns the socket below a connection, or nil.
func socketOf(conn net.Conn) *socket {
	if secure, ok := conn.(*tls.Conn); ok {
		conn = secure.NetConn()
	}
	if dialed, ok := conn.(*dialedConn); ok {
		conn = dialed.Conn
	}
	s, _ := conn.(*socket)
	return s
}

func (s *socket) stopWaiting() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.neverWaits = true
	// The program's dialer or listener may have left the socket in blocking mode, as File.Fd does. On macOS, a send then
	// waits despite MSG_DONTWAIT.
	_ = s.raw.Control(func(fd uintptr) { s.failure = syscall.SetNonblock(int(fd), true) })
}

// Write implements io.Writer. After stopWaiting it leaves every failure to drain, because TLS cannot continue after one.
func (s *socket) Write(b []byte) (int, error) {
	s.mu.Lock()
	if !s.neverWaits {
		s.mu.Unlock()
		return s.TCPConn.Write(b)
	}
	defer s.mu.Unlock()
	written := 0
	if len(s.rest) == 0 && s.failure == nil {
		var err error
		_ = s.raw.Control(func(fd uintptr) { written, err = s.send(int(fd), b) })
		if err != nil && err != syscall.EAGAIN && err != syscall.EINTR { // on macOS, ENOBUFS can follow a partial send
			s.failure = &net.OpError{Op: "write", Net: "tcp", Addr: s.RemoteAddr(), Err: err}
		}
	}
	s.rest = append(s.rest, b[max(written, 0):]...)
	return len(b), nil
}

func (s *socket) hasRest() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return len(s.rest) > 0
}

// drain waits until the system has taken all that was written. Only one goroutine may call it.
func (s *socket) drain() error {
	s.mu.Lock()
	defer s.mu.Unlock()
	for len(s.rest) > 0 {
		if s.failure != nil {
			return s.failure
		}
		rest := s.rest
		s.mu.Unlock()
		_, err := s.TCPConn.Write(rest)
		s.mu.Lock()
		if err != nil {
			return err
		}
		s.rest = s.rest[len(rest):] // TLS may have added an alert
	}
	s.rest = nil
	return nil
}
