// Package dialer lets tests run the TCP transport on a network other than the operating system's.
package dialer

import (
	"context"
	"net"
)

// Listener is a listener together with the way to open connections on the same network. A transport
// that gets one in Options.Listener also dials through it.
type Listener struct {
	net.Listener
	Dial func(ctx context.Context, network, address string) (net.Conn, error)
}
