package cluster

import (
	"fmt"
	"net"

	"pontoon.dev/go-shim/raft"
	"pontoon.dev/go-shim/transport"
)

// anyPort in Config.Address stands for the directory's port, or for a free one if it has none yet.
const anyPort = "0"

func portOf(address string) string {
	_, port, _ := net.SplitHostPort(address)
	return port
}

func withPort(address, port string) string {
	host, _, _ := net.SplitHostPort(address)
	return net.JoinHostPort(host, port)
}

// matches reports whether a directory's address is the configured one.
func (c *Config) matches(stored string) bool {
	if portOf(c.Address) == anyPort {
		return withPort(stored, anyPort) == c.Address
	}
	return stored == c.Address
}

// listen starts the transport. The argument stored is the directory's address, if it has one.
func (s *Server) listen(options transport.Options, stored string) (err error) {
	switch {
	case portOf(s.config.Address) != anyPort:
		s.tcp, err = transport.Listen(options)
		return err
	case s.config.matches(stored):
		return s.listenOnStoredPort(options, portOf(stored))
	default:
		return s.listenOnFreePort(options)
	}
}

func (s *Server) listenOnFreePort(options transport.Options) (err error) {
	s.tcp, err = transport.Listen(options)
	if err != nil {
		return err
	}
	if s.tcp.Address() == "" {
		s.closeTransport()
		return fmt.Errorf("%w: Address has port 0, but the listener has no Addr: give the actual port", raft.ErrConfig)
	}
	s.hasNewPort = options.Listener == nil // the caller's listener may have a well-known port
	s.config.setPort(portOf(s.tcp.Address()))
	return nil
}

func (s *Server) listenOnStoredPort(options transport.Options, port string) (err error) {
	if options.Listener != nil && portOf(fmt.Sprint(options.Listener.Addr())) != port {
		return fmt.Errorf("%w: %s keeps port %s, but the listener is at %v",
			ErrWrongAddress, s.config.Dir, port, options.Listener.Addr())
	}
	options.Address = withPort(options.Address, port)
	s.tcp, err = transport.Listen(options)
	if err != nil {
		return fmt.Errorf("cluster: listening on port %s, which %s keeps: %w", port, s.config.Dir, err)
	}
	s.config.setPort(port)
	return nil
}

// setPort replaces port 0 in the server's address, and in its own entry among the peers.
func (c *Config) setPort(port string) {
	address := withPort(c.Address, port)
	for i, peer := range c.Peers {
		if peer == c.Address {
			c.Peers[i] = address
		}
	}
	c.Address = address
}

// Address returns the HOST:PORT at which other servers reach this one. It is Config.Address, with the
// actual port in place of port 0.
func (s *Server) Address() string { return s.config.Address }
