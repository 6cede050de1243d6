package cluster_test

import (
	"context"
	"net"
	"testing"
	"time"

	"pontoon.dev/go-shim/cluster"
	"pontoon.dev/go-shim/internal/dialer"
	"pontoon.dev/go-shim/raft"
	"pontoon.dev/go-shim/transport"
)

// tunnel leads the addresses in tunnelEnds to their hosts. Nothing else knows them.
type tunnel struct{ dialer.Listener }

var tunnelEnds = map[string]string{"192.0.2.1:7001": "a", "127.0.0.2:7001": "b", "only.in.tunnel:7001": "c"}

func (t tunnel) DialContext(ctx context.Context, network, to string) (net.Conn, error) {
	conn, err := t.Dial(ctx, network, address(tunnelEnds[to]))
	if err != nil {
		return nil, err
	}
	return tunnelConn{conn}, nil
}

// tunnelConn has no addresses.
type tunnelConn struct{ net.Conn }

func (tunnelConn) LocalAddr() net.Addr  { return nil }
func (tunnelConn) RemoteAddr() net.Addr { return nil }

// startInTunnel starts a host with the address of the host as.
func (s *site) startInTunnel(host, as string) {
	s.edit = func(c *cluster.Config) {
		c.Peers = nil
		for member, end := range tunnelEnds {
			c.Peers = append(c.Peers, member)
			if end == as {
				c.Address = member
			}
		}
		configure := c.Configure
		c.Configure = func(node *raft.Config, options *transport.Options) {
			configure(node, options)
			own := options.Listener.(dialer.Listener)
			options.Listener, options.Dialer = own.Listener, tunnel{own}
		}
	}
	s.start(host)
}

func TestDialerFormsAClusterAndKeepsACloneSilent(t *testing.T) {
	for _, cloned := range hosts("abc") {
		run(t, "", func(s *site) {
			for _, host := range hosts("abc") {
				s.startInTunnel(host, host)
			}
			s.must(s.servers["a"].Init(s.ctx()))
			time.Sleep(10 * time.Second)
			s.write("c")
			s.crash("abc")
			s.copyDir(cloned, "x")
			other := map[string]string{"a": "b", "b": "c", "c": "a"}[cloned]
			s.startInTunnel("x", cloned)
			s.startInTunnel(other, other)
			time.Sleep(10 * time.Second)
			s.is(s.servers["x"].Health(), raft.ErrNoLeader, "leads to this machine")
			s.crash("x")
			s.startInTunnel(cloned, cloned)
			s.write(cloned)
		})
	}
}
