// Package hook records a trace of a test in MIT's Raft labs, for any Raft implementation: what the
// test does to the servers, and what the network does to messages. labrun, Pontoon's test runner,
// inserts calls of this package into copies of the lab's files. It uses places that all versions of
// the labs have: the simulated network (labrpc), the constructor raft.Make, the Raft's methods, the
// harness's loops over applyCh, and the tests.
//
// The functions do nothing unless a trace is being recorded (see trace.Default).
//
// The package learns who sends an RPC from the calls of raft.Make, which get a server's number and
// its RPC endpoints. An endpoint that was never passed to raft.Make belongs to a client. Servers
// whose endpoints lead to different sets of peers are in different Raft groups.
//
// # Goroutines
//
// All functions may be called from any goroutine. A request that is sent over a disconnected link
// starts a timer, which records the request as lost if it has not arrived by then.
//
// The API is for labrun and the labs, and can change in any release.
package hook

import (
	"os"
	"reflect"
	"sync"

	"pontoon.dev/go-shim/trace"
	"pontoon.dev/inject/lines"
)

// The recorder's file is made as the process starts, before any bubble of
// virtual time.
var global = newCluster(trace.Default())

// cluster is what is known of the servers of the test under way, and of their
// network.
type cluster struct {
	rec *trace.Recorder

	mu       sync.Mutex
	impl     string // what Run says
	test     string
	begun    bool // Run and TestStart are recorded
	servers  map[member]*server
	groups   []group           // by number
	rafts    map[any]*Life     // by *Raft
	channels map[uintptr]*Life // by applyCh
	savers   map[any]*Life     // by persister
	links    map[way]bool      // those that are open
	nets     map[any]*network  // by *Network
	ends     map[any]*end      // by *ClientEnd
	calls    map[*byte]*Call   // by the first byte of the method's name, and of what follows its dot
	services map[string]bool   // of Rafts
	calledID uint64            // of the latest call
	blind    bool              // nobody tells when a handler runs
	apart    bool              // servers are processes: which life this is, is not known

	withoutKill bool // a server stops when it is deleted from the network

	retries    retryFilter
	operations trace.OperationEncoder
}

func newCluster(rec *trace.Recorder) *cluster {
	c := &cluster{rec: rec}
	c.reset()
	return c
}

// reset forgets an earlier test.
func (c *cluster) reset() {
	c.begun, c.retries, c.operations = false, retryFilter{}, trace.OperationEncoder{}
	c.servers, c.groups, c.rafts, c.channels = map[member]*server{}, nil, map[any]*Life{}, map[uintptr]*Life{}
	c.savers = map[any]*Life{}
	c.links, c.nets, c.ends = map[way]bool{}, map[any]*network{}, map[any]*end{}
	c.calls, c.services = map[*byte]*Call{}, map[string]bool{"Raft": true}
}

// server is one of the test's.
type server struct {
	life  uint64 // 1 after its first Make
	alive bool
	saved bool // it has persisted state while it was alive

	lines *lines.Server // of its latest life
}

// Life is one incarnation of a server, from one call of raft.Make until the server is restarted.
// The methods of a nil *Life do nothing.
type Life struct {
	member
	c       *cluster
	number  uint64
	entered uint64 // calls of its methods
	making  bool   // its constructor has not returned
	data    []byte // of its latest call of Snapshot
	lines   *lines.Server
}

// current tells that the server has not been made anew.
func (l *Life) current() bool { return l != nil && l.c.servers[l.member].life == l.number }

func (c *cluster) record(e trace.Event) { c.retries.record(c.rec, e) }

// linesOf returns what records the lines of a server's latest life, or nil.
func (c *cluster) linesOf(m member) *lines.Server {
	if s := c.servers[m]; s != nil {
		return s.lines
	}
	return nil
}

// begin records the first events, once it is known how many servers there are;
// 0 if there are none.
func (c *cluster) begin(servers int) {
	if c.begun {
		return
	}
	c.begun = true
	c.record(trace.Event{Kind: trace.Run, Server: trace.None, Peer: trace.None, Text: c.impl, Index: uint64(servers)})
	if c.test != "" {
		c.record(trace.Event{Kind: trace.TestStart, Server: trace.None, Peer: trace.None, Text: c.test})
	}
}

// Apart declares that each server of the lab runs in a separate process. This package then makes
// the IDs of RPCs unique across processes. The result is always true, and only exists to allow a
// call at package level: var _ = hook.Apart().
func Apart() bool {
	global.mu.Lock()
	defer global.mu.Unlock()
	global.apart, global.calledID = true, uint64(os.Getpid())<<24
	return true
}

// WithoutKill declares that the lab's test harness stops servers without calling their Kill method.
// The trace then records a server as killed when it is deleted from the network. WithoutKill always
// returns true, so that it can be called in a variable declaration.
func WithoutKill() bool {
	global.mu.Lock()
	defer global.mu.Unlock()
	global.withoutKill = true
	return true
}

// Blind declares that the lab's RPC package has no calls of [Handle] inserted, so the trace cannot
// record when a request arrives. It always returns true, so that it can be called in a variable
// declaration.
func Blind() bool {
	global.mu.Lock()
	defer global.mu.Unlock()
	global.blind = true
	return true
}

// Make records that a server starts, and returns its new incarnation. The labrun tool inserts a
// call at the start of the lab's constructor, raft.Make, whose arguments are the last four here.
//
// The first argument is the name of the Raft implementation. The second is true if that
// implementation records its own events. Make then omits the start event, to avoid a duplicate.
func Make(impl string, tells bool, peers any, me int, persister, applyCh any) *Life {
	return global.make(impl, tells, peers, me, persister, applyCh)
}

func (c *cluster) make(impl string, tells bool, peers any, me int, persister, applyCh any) *Life {
	if c.rec == nil {
		return nil
	}
	ends := reflect.ValueOf(peers)
	sized, _ := persister.(interface{ RaftStateSize() int })
	empty := sized != nil && sized.RaftStateSize() == 0
	c.mu.Lock()
	defer c.mu.Unlock()
	if ends.Len() > 0 {
		if e := c.ends[ends.Index(0).Interface()]; e != nil && e.life.current() && e.life.making && e.life.server == me {
			return nil // one constructor calls another
		}
	}
	c.impl = impl
	c.begin(ends.Len())
	m := member{c.groupOf(ends, me), me}
	if empty && c.retire(m) {
		m.group = c.groupOf(ends, me)
	}
	s := c.servers[m]
	if s == nil {
		s = &server{}
		c.servers[m] = s
	}
	c.kill(m)
	s.life++
	s.alive = true
	life := &Life{c: c, member: m, number: s.life, making: true}
	if tells {
		trace.Join(persister, m.group)
	} else {
		if reflect.ValueOf(persister).Kind() == reflect.Pointer {
			c.savers[persister] = life
		}
		c.record(trace.Event{Kind: trace.Make, Server: me, Peer: trace.None, Group: m.group})
	}
	life.lines = lines.Making(m.group, me, ends.Len())
	s.lines = life.lines
	for peer := range ends.Len() {
		c.own(ends.Index(peer).Interface(), life, peer)
	}
	c.channels[reflect.ValueOf(applyCh).Pointer()] = life
	return life
}

// own notes that an end is the server's.
func (c *cluster) own(clientEnd any, life *Life, peer int) {
	e := c.ends[clientEnd]
	if e == nil {
		e = &end{}
		c.ends[clientEnd] = e
	}
	e.life, e.peer = life, peer
	if e.net != nil && e.server != nil {
		e.net.members[e.server] = member{life.group, peer}
	}
	c.link(e)
}

// Is associates this incarnation with raft, the value that raft.Make returns. Later calls of that
// value's methods are then attributed to this server.
func (l *Life) Is(raft any) {
	if l == nil || raft == nil {
		return
	}
	l.c.mu.Lock()
	defer l.c.mu.Unlock()
	l.making = false
	l.lines.Made(raft)
	t := reflect.TypeOf(raft)
	if t.Kind() != reflect.Pointer {
		return
	}
	l.c.rafts[raft] = l
	l.c.services[t.Elem().Name()] = true
}

// lifeOf returns the incarnation to which a Raft belongs, or nil if the Raft is unknown or its server has restarted.
func (c *cluster) lifeOf(raft any) *Life {
	if life := c.rafts[raft]; life.current() {
		return life
	}
	return nil
}

// Kill records that a server is stopped. The labrun tool inserts a call at the start of the Raft's
// Kill method.
func Kill(raft any) { global.killRaft(raft) }

func (c *cluster) killRaft(raft any) {
	if c.rec == nil {
		return
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if life := c.lifeOf(raft); life != nil {
		c.kill(life.member)
	}
}

func (c *cluster) kill(m member) {
	if s := c.servers[m]; s.alive {
		s.alive = false
		s.lines.Killed()
		c.record(trace.Event{Kind: trace.Kill, Server: m.server, Peer: trace.None, Group: m.group})
	}
}
