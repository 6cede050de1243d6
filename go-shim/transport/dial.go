package transport

import (
	"context"
	"crypto/tls"
	"errors"
	"net"
	"net/netip"
	"strings"
	"time"

	"pontoon.dev/go-shim/internal/dialer"
	"pontoon.dev/go-shim/internal/goexit"
	"pontoon.dev/go-shim/internal/resolve"
)

// dial connects to a server, verifies its certificate, and sends the handshake. If detour is not empty, the
// connection goes there instead of to the server's name.
func (t *TCP) dial(ctx context.Context, r *remote, detour string, hello greeting) (net.Conn, error) {
	if err := ctx.Err(); err != nil {
		return nil, err
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	defer context.AfterFunc(t.ctx, cancel)()
	at, began := r.place, time.Now()
	conn, err := t.connectTo(ctx, at, route{detour, decideFallback(at, hello)})
	if errors.As(err, new(*tls.CertificateVerificationError)) && at.id != anyServer && detour == "" {
		t.logRejectedServer(at, err)
	}
	if err != nil {
		return nil, err
	}
	if detour == "" {
		r.dialTime.Store(int64(time.Since(began)))
	}
	hello.from, hello.to = t.options.ID, at.id
	conn.SetDeadline(time.Now().Add(handshakeTimeout))
	if _, err := conn.Write(hello.encode()); err != nil {
		conn.Close()
		return nil, err
	}
	conn.SetDeadline(time.Time{})
	return conn, nil
}

// logRejectedServer logs a certificate's fault once a minute. The other server does not learn the reason.
func (t *TCP) logRejectedServer(at place, reason error) {
	minute := time.Now().Unix() / 60
	previous, _ := t.rejectedServers.Swap(at, minute)
	if previous != minute {
		t.options.Logger.Warn("transport: certificate rejected", "server", at.id, "address", at.address, "reason", reason)
	}
}

// useNetworkOf makes the transport dial through the operating system, unless the program or the listener
// has its own way.
func (t *TCP) useNetworkOf(listener net.Listener) {
	t.connect = new(net.Dialer).DialContext
	t.resolver = &resolve.Dialer{Lookup: lookupHost, Connect: t.connectInTime, Lifetime: t.ctx}
	if own, ok := listener.(dialer.Listener); ok {
		t.connect = own.Dial
		t.resolver.Lookup = own.Lookup
	}
	if t.options.Dialer != nil {
		t.connect = t.options.Dialer.DialContext
		t.resolver.Lookup = nil // a proxy or a tls.Dialer needs the name
	}
}

func lookupHost(ctx context.Context, host string) (ips []string, err error) {
	found, err := net.DefaultResolver.LookupIPAddr(ctx, host)
	for _, ip := range found {
		ips = append(ips, ip.String())
	}
	return ips, err
}

// decideFallback decides whether a connection may go to an address that DNS gave earlier.
func decideFallback(at place, hello greeting) resolve.Fallback {
	switch {
	case strings.HasPrefix(at.address, dialer.AnyHost):
		return resolve.Never // the reply decides whether a new server is at a member's address
	case at.id == anyServer:
		return resolve.UnlessNameIsGone // no ID would show that another server has that address now
	case hello.name == probeName:
		return resolve.AlwaysWithoutWaiting // a failover waits for the rejection
	default:
		return resolve.Always
	}
}

// route says how a connection finds its IP address.
type route struct {
	detour   string // if not empty, it replaces the name
	fallback resolve.Fallback
}

// openSocket makes a TCP connection. The time of a lookup does not count toward its timeout.
func (t *TCP) openSocket(ctx context.Context, address string, via route) (net.Conn, error) {
	if via.detour != "" {
		return t.connectInTime(ctx, via.detour)
	}
	if t.resolver.Lookup == nil {
		return t.connectInTime(ctx, address)
	}
	return t.resolver.Dial(ctx, address, via.fallback)
}

func (t *TCP) connectInTime(ctx context.Context, address string) (net.Conn, error) {
	if peer, err := netip.ParseAddrPort(address); err == nil && peer.Addr().IsGlobalUnicast() {
		warn := func() { t.warnIfOwnNameIsLoopback(address) }
		t.loopbackCheck.Do(func() { goexit.Run(warn, t.stopNodes) }) // this may be a goroutine of the resolver
	}
	ctx, cancel := context.WithTimeout(ctx, handshakeTimeout)
	defer cancel()
	conn, err := t.connect(ctx, "tcp", address)
	if err != nil {
		return nil, err
	}
	return &dialedConn{Conn: conn}, nil
}

// warnIfOwnNameIsLoopback runs when a peer turns out to be on another machine. Many hosts map their own
// name to 127.0.1.1, and a server that listens on that name cannot be reached from there.
func (t *TCP) warnIfOwnNameIsLoopback(peer string) {
	host, port, _ := net.SplitHostPort(t.options.Address)
	if !resolve.HasName(t.options.Address) || host == "localhost" {
		return // loopback was asked for, as behind a proxy
	}
	if bound, err := netip.ParseAddrPort(t.Address()); err != nil || !bound.Addr().IsLoopback() {
		return
	}
	t.options.Logger.Warn("transport: this server's name resolves to loopback here, so other machines cannot connect: "+
		"correct /etc/hosts, or listen on :"+port+" and give the name with -address (in Go, set cluster.Config.Listen)",
		"name", host, "listening", t.Address(), "peer", peer)
}
