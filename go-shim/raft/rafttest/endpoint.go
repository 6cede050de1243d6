package rafttest

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"strconv"
	"strings"
	"sync"
	"time"

	"pontoon.dev/go-shim/internal/concurrent"
	"pontoon.dev/go-shim/internal/stack"
	"pontoon.dev/go-shim/transport"
)

type concurrentMark = concurrent.Mark

// Endpoint is a server's raft.Transport and raft.Fetcher on a Network.
type Endpoint struct {
	concurrentMark
	network *Network
	host    uint64
	locate  func(id uint64) (host uint64, err error)
}

// Endpoint returns the transport for the node that runs on the given simulated host. The transport
// ignores Member.Address, and always sends a request for server N to host N.
func (n *Network) Endpoint(host uint64) *Endpoint {
	return &Endpoint{network: n, host: host, locate: func(id uint64) (uint64, error) { return id, nil }}
}

// Send implements raft.Transport.
func (e *Endpoint) Send(to uint64, request []byte, done func(reply []byte, err error)) {
	host, err := e.locate(to)
	if err != nil {
		e.network.inFlight.Go(func() { done(nil, err) })
		return
	}
	e.send(to, host, request, done)
}

func (e *Endpoint) send(to, host uint64, request []byte, done func(reply []byte, err error)) {
	n := e.network
	n.locked(func() { n.requests++ })
	p := n.plan(direction{e.host, host}, len(request))
	n.inFlight.Go(func() {
		stack.Grow()
		done(n.exchange(p, to, request))
	})
	if p.isDuplicated {
		again := n.plan(p.direction, len(request))
		n.inFlight.Go(func() { n.exchange(again, to, request) })
	}
}

// exchange delivers a request to a server and returns its reply.
func (n *Network) exchange(p passage, to uint64, request []byte) ([]byte, error) {
	receiver, err := n.connect(p, to, request)
	if err != nil {
		return nil, err
	}
	reply, err := receiver.node.Handle(request)
	if err != nil {
		return nil, err
	}
	if n.attached(p.to) != receiver || !n.travel(n.plan(direction{p.to, p.from}, len(reply))) {
		return nil, transport.ErrUnreachable
	}
	return reply, nil
}

// connect waits for a request's passage and returns its receiver.
func (n *Network) connect(p passage, to uint64, request []byte) (attachment, error) {
	if !n.allows(p.direction, request) || !n.travel(p) {
		return attachment{}, transport.ErrUnreachable
	}
	receiver := n.attached(p.to)
	switch {
	case receiver.node == nil:
		return attachment{}, transport.ErrUnreachable
	case receiver.id != to:
		return attachment{}, fmt.Errorf("%w: %s is server %d, not server %d", transport.ErrUnreachable, Address(p.to), receiver.id, to)
	}
	return receiver, nil
}

// FetchSnapshot implements raft.Fetcher. The download is subject to the delay and bandwidth of the
// Link between the two hosts. It fails if a chunk is lost or the other server stops.
func (e *Endpoint) FetchSnapshot(ctx context.Context, from uint64, name string, offset int64) (io.ReadCloser, error) {
	host, err := e.locate(from)
	if err = cmp.Or(ctx.Err(), err); err != nil {
		return nil, err
	}
	n := e.network
	sender, err := n.connect(n.plan(direction{e.host, host}, len(name)), from, nil)
	if err != nil {
		return nil, err
	}
	file, err := sender.node.OpenSnapshot(name, offset)
	if err != nil {
		return nil, err
	}
	return &download{file, ctx, n, direction{host, e.host}, sender}, nil
}

type download struct {
	io.ReadCloser
	ctx       context.Context
	network   *Network
	direction direction
	sender    attachment
}

const downloadChunkBytes = 64 << 10

func (d *download) Read(b []byte) (int, error) {
	count, err := d.ReadCloser.Read(b[:min(len(b), downloadChunkBytes)])
	if count == 0 {
		return 0, err
	}
	p := d.network.plan(d.direction, count)
	select {
	case <-time.After(p.delay):
	case <-d.ctx.Done():
		return 0, d.ctx.Err()
	}
	if p.isDown || p.isLost || d.network.attached(p.from) != d.sender {
		return 0, transport.ErrUnreachable
	}
	return count, err
}

const addressPrefix = "host-"

// Address returns the address of a simulated host of a Network, for use as raft.Member.Address.
func Address(host uint64) string { return addressPrefix + strconv.FormatUint(host, 10) }

func parseAddress(address string) (host uint64, err error) {
	host, err = strconv.ParseUint(strings.TrimPrefix(address, addressPrefix), 10, 64)
	if err != nil || address != Address(host) {
		return 0, fmt.Errorf("%w: no host has the address %q", transport.ErrUnreachable, address)
	}
	return host, nil
}

// AddressedEndpoint is a transport on a Network that finds servers by their Member.Address, whereas
// a plain Endpoint finds them by ID. It implements raft.Addresser.
type AddressedEndpoint struct {
	*Endpoint
	addresses sync.Map // by server ID
}

// AddressedEndpoint returns a transport that routes by address, for the node that runs on the given
// simulated host. As with TCP, a request arrives only if the destination server runs on the host
// that its Member.Address names. The function Address returns a host's address.
func (n *Network) AddressedEndpoint(host uint64) *AddressedEndpoint {
	e := &AddressedEndpoint{}
	e.Endpoint = &Endpoint{network: n, host: host, locate: func(id uint64) (uint64, error) {
		stored, _ := e.addresses.Load(id)
		address, _ := stored.(string)
		return parseAddress(address)
	}}
	return e
}

// SetAddress implements raft.Addresser.
func (e *AddressedEndpoint) SetAddress(id uint64, address string) { e.addresses.Store(id, address) }
