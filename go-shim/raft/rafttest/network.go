package rafttest

import (
	"math/rand/v2"
	"slices"
	"sync"
	"time"

	"pontoon.dev/go-shim/raft"
)

// Link describes the simulated network conditions from one host to another, in that direction only.
// It applies to requests, replies and snapshot files. The zero value delivers everything
// immediately.
type Link struct {
	// Down, if true, makes the link drop every message. The server that sent the request gets an
	// error immediately.
	Down bool
	// Loss is the probability that a message is lost. The server that sent the request then gets an
	// error after one second. Duplication is the probability that a request arrives twice.
	Loss, Duplication float64
	// Delay is the minimum latency of a message. Each message gets a random extra latency of up to
	// Jitter, so a Jitter above 0 can reorder messages.
	Delay, Jitter time.Duration
	// BytesPerSecond is the link's bandwidth. Messages that exceed it wait in a queue. 0 is
	// unlimited.
	BytesPerSecond int
}

// lossTimeout is how long a sender takes to notice a lost message.
const lossTimeout = time.Second

// Network is a simulated network of numbered hosts, each of which runs at most one node. In a
// Cluster, server N runs on host N. Its methods may be called from any goroutine.
type Network struct {
	seed     uint64
	inFlight sync.WaitGroup

	mu       sync.Mutex
	nodes    map[uint64]attachment
	standard Link
	links    map[direction]Link
	states   map[direction]*linkState
	isolated map[uint64]bool
	side     []uint64 // one side of the partition
	filter   func(from, to uint64, request []byte) bool
	requests int
}

type attachment struct {
	node *raft.Node
	id   uint64
}

type direction struct{ from, to uint64 }

type linkState struct {
	random    *rand.Rand
	busyUntil time.Time
}

// NewNetwork returns a simulated network that has no faults yet. The seed determines the random
// losses, duplicates and delays of the links that are configured later.
func NewNetwork(seed uint64) *Network {
	return &Network{
		seed: seed, nodes: map[uint64]attachment{}, links: map[direction]Link{},
		states: map[direction]*linkState{}, isolated: map[uint64]bool{},
	}
}

// Attach places a node on a host, so that requests to the host are delivered to that node. Pass a
// nil node to leave the host empty: requests to it then fail.
func (n *Network) Attach(host uint64, node *raft.Node) {
	attached := attachment{node: node}
	if node != nil {
		attached.id = node.State().ID
	}
	n.locked(func() { n.nodes[host] = attached })
}

// SetLink sets the link from one host to another. The opposite direction stays as it is.
func (n *Network) SetLink(from, to uint64, link Link) {
	n.locked(func() { n.links[direction{from, to}] = link })
}

// SetLinks applies the conditions in link to every pair of hosts, in both directions. It overrides
// earlier calls of SetLink.
func (n *Network) SetLinks(link Link) {
	n.locked(func() {
		n.standard = link
		clear(n.links)
	})
}

// Isolate disconnects a host from all others, or reconnects it.
func (n *Network) Isolate(host uint64, isolated bool) {
	n.locked(func() { n.isolated[host] = isolated })
}

// Partition splits the network in two: the given hosts, and all others. Messages pass only within
// each side. Each call replaces the previous partition, and a call without hosts removes it.
func (n *Network) Partition(hosts ...uint64) {
	n.locked(func() { n.side = slices.Clone(hosts) })
}

// Filter installs a function that decides which requests are delivered. The function returns true
// to deliver a request and false to drop it. It is called concurrently, and may sleep. Replies are
// not filtered. Pass nil to remove the filter.
//
// The function can decode a request with raft.Describe. For the download of a snapshot file, it
// gets a nil request.
func (n *Network) Filter(allow func(from, to uint64, request []byte) bool) {
	n.locked(func() { n.filter = allow })
}

// Requests returns the number of requests that were sent.
func (n *Network) Requests() (count int) {
	n.locked(func() { count = n.requests })
	return count
}

func (n *Network) locked(f func()) {
	n.mu.Lock()
	defer n.mu.Unlock()
	f()
}

func (n *Network) attached(host uint64) (attached attachment) {
	n.locked(func() { attached = n.nodes[host] })
	return attached
}

func (n *Network) allows(d direction, request []byte) bool {
	var allow func(from, to uint64, request []byte) bool
	n.locked(func() { allow = n.filter })
	return allow == nil || allow(d.from, d.to, request)
}

// link returns the present conditions in one direction. The caller holds mu.
func (n *Network) link(d direction) Link {
	link, ok := n.links[d]
	if !ok {
		link = n.standard
	}
	isSplit := slices.Contains(n.side, d.from) != slices.Contains(n.side, d.to)
	link.Down = link.Down || isSplit || n.isolated[d.from] || n.isolated[d.to]
	return link
}

// passage is what a link does to one message.
type passage struct {
	direction
	delay                        time.Duration
	isDown, isLost, isDuplicated bool
}

// plan draws the passage of a message, and reserves its bandwidth.
func (n *Network) plan(d direction, bytes int) passage {
	n.mu.Lock()
	defer n.mu.Unlock()
	link, state := n.link(d), n.states[d]
	if link.Down {
		return passage{direction: d, isDown: true}
	}
	if state == nil {
		state = &linkState{random: rand.New(rand.NewPCG(n.seed, d.from<<32^d.to))}
		n.states[d] = state
	}
	p := passage{
		direction:    d,
		delay:        link.Delay + time.Duration(state.random.Float64()*float64(link.Jitter)),
		isLost:       state.random.Float64() < link.Loss,
		isDuplicated: state.random.Float64() < link.Duplication,
	}
	if link.BytesPerSecond > 0 {
		queued := max(time.Until(state.busyUntil), 0) + time.Duration(float64(bytes)/float64(link.BytesPerSecond)*float64(time.Second))
		state.busyUntil = time.Now().Add(queued)
		p.delay += queued
	}
	return p
}

// travel waits for a message's passage and reports whether it has arrived.
func (n *Network) travel(p passage) (hasArrived bool) {
	switch {
	case p.isDown:
		return false
	case p.isLost:
		time.Sleep(lossTimeout)
		return false
	}
	time.Sleep(p.delay)
	n.locked(func() { hasArrived = !n.link(p.direction).Down })
	return hasArrived
}
