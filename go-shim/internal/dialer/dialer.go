// Package dialer has the ways to influence the TCP transport's connections that are not public API.
package dialer

import (
	"context"
	"net"
)

// AnyHost is a prefix for an address at which the server's certificate may name another host.
const AnyHost = "any host at "

// Listener is a listener together with the way to open connections on the same network. A transport
// that gets one in Options.Listener also dials through it.
type Listener struct {
	net.Listener
	Dial func(ctx context.Context, network, address string) (net.Conn, error)
	// Lookup, if not nil, is that network's DNS. Dial then gets IP addresses, and otherwise the names.
	Lookup func(ctx context.Context, host string) ([]string, error)
}
