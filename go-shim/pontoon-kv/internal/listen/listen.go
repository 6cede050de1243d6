// Package listen bounds the connections of a server's ports, so that the log never lacks a file descriptor.
package listen

import (
	"net"
	"slices"
	"sync"
	"syscall"
)

// Share returns one of parts equal shares of the limit of open files: at least 1, and at most most.
func Share(parts, most uint64) int {
	files := syscall.Rlimit{Cur: 256} // the lowest usual limit, in case the call fails
	_ = syscall.Getrlimit(syscall.RLIMIT_NOFILE, &files)
	return int(max(1, min(files.Cur/parts, most)))
}

// Newest returns a listener that keeps at most limit connections, and closes the oldest to make
// room. Connections that a client forgets to close therefore lock no other client out.
func Newest(inner net.Listener, limit int) net.Listener {
	return &newest{Listener: inner, limit: limit}
}

type newest struct {
	net.Listener
	limit int

	mu   sync.Mutex
	open []*conn // the oldest first
}

func (l *newest) Accept() (net.Conn, error) {
	inner, err := l.Listener.Accept()
	if err != nil {
		return nil, err
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if len(l.open) == l.limit {
		l.open[0].Conn.Close()
		l.open = slices.Delete(l.open, 0, 1)
	}
	c := &conn{inner, l}
	l.open = append(l.open, c)
	return c, nil
}

type conn struct {
	net.Conn
	listener *newest
}

func (c *conn) Close() error {
	l := c.listener
	l.mu.Lock()
	defer l.mu.Unlock()
	l.open = slices.DeleteFunc(l.open, func(other *conn) bool { return other == c })
	return c.Conn.Close()
}
