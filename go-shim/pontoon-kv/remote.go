package main

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net"
	"strings"
	"time"

	"github.com/tidwall/redcon"
	"pontoon.dev/go-shim/pontoon-kv/internal/address"
	"pontoon.dev/go-shim/pontoon-kv/internal/resp"
)

const (
	// replyMax is the size of a reply that is kept in memory. CLUSTER NODES of the largest cluster fits.
	replyMax = 1 << 20
	// paceBytes is how much of a long reply must arrive within each period, so that a trickle ends.
	paceBytes = 4 << 10
)

// remote is a connection to a server's client address, for other servers and for the operator's commands.
type remote struct {
	conn     *pacedConn
	replies  *resp.Reader
	at       string
	identity probed
}

// dial is dialWithin for a command of the operator.
func dial(at string, a access) (*remote, error) {
	if a.password == "" {
		// A server binds its port before it has opened its log, and replies only after that.
		return dialAndWait(timeout, changeTimeout+timeout, at, a)
	}
	return dialWithin(timeout, at, a)
}

// dialWithin connects to a server, and authenticates if there is a password. Another program gets neither the
// password nor a command.
func dialWithin(limit time.Duration, at string, a access) (*remote, error) {
	return dialAndWait(limit, limit, at, a)
}

// dialAndWait is dialWithin with its own limit for the start of the first reply.
func dialAndWait(limit, firstReply time.Duration, at string, a access) (*remote, error) {
	r, err := openRemote(limit, at, a.tls)
	if err != nil {
		return nil, err
	}
	err = r.recognize(firstReply, limit)
	if err == nil && a.password != "" {
		_, err = r.call(limit, "AUTH", a.password)
	}
	if err != nil {
		r.Close()
		return nil, err
	}
	return r, nil
}

// openRemote opens a connection to whichever program listens at an address.
func openRemote(limit time.Duration, at string, secure *tls.Config) (*remote, error) {
	at, err := address.Dial(at)
	if err != nil {
		return nil, err
	}
	conn, err := net.DialTimeout("tcp", at, limit)
	if err != nil {
		return nil, err
	}
	r := &remote{conn: &pacedConn{Conn: conn}, at: at}
	r.replies = resp.NewReader(r.conn)
	if secure == nil {
		return r, nil
	}
	if secure.ServerName == "" {
		secure = secure.Clone()
		secure.ServerName, _ = address.Split(at)
	}
	client := tls.Client(conn, secure)
	r.conn.Conn = client
	conn.SetDeadline(time.Now().Add(limit))
	if err := client.Handshake(); err != nil {
		conn.Close()
		return nil, r.explain(err)
	}
	return r, nil
}

func (r *remote) Close() error { return r.conn.Close() }

// exchange sends a command, and copies a reply of at most size bytes. The caller has set the timeouts.
func (r *remote) exchange(to io.Writer, size int64, args []string) error {
	if err := r.send(args); err != nil {
		return err
	}
	_, err := r.replies.Copy(to, size)
	return err
}

func (r *remote) send(args []string) error {
	request := redcon.AppendArray(nil, len(args))
	for _, arg := range args {
		request = redcon.AppendBulkString(request, arg)
	}
	_, err := r.conn.Write(request)
	return err
}

// call sends a command and returns its reply as text, all within limit.
func (r *remote) call(limit time.Duration, args ...string) (string, error) {
	var text strings.Builder
	r.conn.expect(limit, 0)
	if err := r.exchange(&text, replyMax, args); err != nil {
		return "", r.explain(err)
	}
	return text.String(), nil
}

// callWhileAlive sends a command and copies its reply. It waits for the start of that reply as long as the
// server replies on other connections.
func (r *remote) callWhileAlive(a access, to io.Writer, size int64, args []string) error {
	ctx, cancel := context.WithCancel(context.Background())
	defer cancel()
	go func() {
		for !wait(ctx.Done(), changeTimeout) {
			if _, err := callOnce(r.at, a, timeout, "PING"); err != nil && !isRejection(err) {
				r.Close()
			}
		}
	}()
	r.conn.expect(0, changeTimeout)
	err := r.explain(r.exchange(to, size, args))
	if errors.Is(err, errNoReply) {
		return fmt.Errorf("%w. The command may have been executed, so check that before you repeat it", err)
	}
	return err
}

// callOnce sends one command to one server.
func callOnce(at string, a access, limit time.Duration, args ...string) (string, error) {
	conn, err := dialWithin(limit, at, a)
	if err != nil {
		return "", err
	}
	defer conn.Close()
	return conn.call(limit, args...)
}

// isRejection reports whether an error is the reply of a server.
func isRejection(err error) bool { return errors.As(err, new(resp.Error)) }

// rejectionIn returns the text of an error that is a server's reply, or "".
func rejectionIn(err error) string {
	var rejected resp.Error
	errors.As(err, &rejected)
	return string(rejected)
}

var errNoReply = errors.New("no reply")

// explain adds the address and the likely cause to an error that does not name them.
func (r *remote) explain(err error) error {
	isOutputError := errors.As(err, new(*fs.PathError))
	switch {
	case strings.HasPrefix(rejectionIn(err), "NOAUTH"):
		return fmt.Errorf("%w Give -password-file before the address", err)
	case err == nil, isRejection(err), isCertificateError(err), isOutputError:
		return err
	case errors.Is(err, resp.ErrInvalid):
		return fmt.Errorf("%s sent an %w", r.at, err)
	}
	return fmt.Errorf("%w from %s, which must be a server's -clients address (with TLS, give -clients-ca): %w", errNoReply, r.at, err)
}

// pacedConn limits the time of a reply.
type pacedConn struct {
	net.Conn
	period    time.Duration
	timeLeft  time.Duration // of the current period; only the time in Read counts, because the output may block
	bytesLeft int           // that must arrive in it; 0 before the reply has begun
}

// expect sets the timeouts for the next reply, where 0 is none. Without a period, limit is for the whole reply.
// Otherwise it is for the first byte, and paceBytes must then arrive in each period.
func (c *pacedConn) expect(limit, period time.Duration) {
	var deadline time.Time
	if limit > 0 {
		deadline = time.Now().Add(limit)
	}
	c.SetDeadline(deadline)
	c.period, c.bytesLeft = period, 0
}

func (c *pacedConn) Read(b []byte) (int, error) {
	began := time.Now()
	if c.bytesLeft > 0 {
		c.SetReadDeadline(began.Add(c.timeLeft))
	}
	n, err := c.Conn.Read(b)
	c.timeLeft -= time.Since(began)
	c.bytesLeft -= n
	if c.period > 0 && c.bytesLeft <= 0 {
		c.timeLeft, c.bytesLeft = c.period, paceBytes
	}
	return n, err
}
