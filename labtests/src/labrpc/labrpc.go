// Package labrpc is a simulated network for goroutines of one process. It
// carries gob-encoded calls from client ends to servers, and it can lose,
// delay and reorder messages and cut ends off, so that a distributed program
// can be tested against all of that.
//
//	net := labrpc.MakeNetwork()
//	end := net.MakeEnd("end to 99")
//	srv := labrpc.MakeServer()
//	srv.AddService(labrpc.MakeService(receiver))
//	net.AddServer("server 99", srv)
//	net.Connect("end to 99", "server 99")
//	net.Enable("end to 99", true)
//	ok := end.Call("Receiver.Method", args, &reply)
//
// Names of ends and servers are arbitrary comparable values. Every method may
// be called from any goroutine. Nothing waits with a lock held, nor for anything
// but timers and channels of the network's own, so a network made inside a
// testing/synctest bubble runs in virtual time.
//
// The package is one file, so that the course's labrpc.go can replace all of it.
package labrpc

import (
	"bytes"
	"log"
	"math/rand"
	"reflect"
	"sort"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"6.5840/labgob"
)

// A request is one call on its way to a server.
type request struct {
	endname  interface{}
	svcMeth  string
	argsType reflect.Type // as passed to Call; the server decodes into it
	args     []byte
	answer   chan response // unbuffered; gets exactly one response
}

// A response with ok false says no more than that the call failed.
type response struct {
	ok    bool
	reply []byte
}

// A ClientEnd is the sending side of one connection.
type ClientEnd struct {
	endname  interface{}
	requests chan request
	done     chan struct{}
}

// Call invokes method svcMeth ("Service.Method") of the server this end is
// connected to, and waits for the outcome; there is no timeout. It returns
// true with *reply filled in, or false with reply untouched, when the request
// or the reply was lost, the server cannot be reached or vanished meanwhile, or
// the network has been cleaned up. After false the handler may have run or not.
//
// Args must be encodable, else Call panics. Args arrives at the handler with
// the type it has here. Calls on one end may be concurrent and may overtake
// each other. A reply that cannot be decoded ends the process.
func (e *ClientEnd) Call(svcMeth string, args interface{}, reply interface{}) bool {
	// A new encoder each time: every message describes its types afresh.
	var buf bytes.Buffer
	if err := labgob.NewEncoder(&buf).Encode(args); err != nil {
		panic(err)
	}
	req := request{
		endname:  e.endname,
		svcMeth:  svcMeth,
		argsType: reflect.TypeOf(args),
		args:     buf.Bytes(),
		answer:   make(chan response),
	}

	select {
	case e.requests <- req:
	case <-e.done:
		return false
	}

	resp := <-req.answer
	if !resp.ok {
		return false
	}
	if err := labgob.NewDecoder(bytes.NewReader(resp.reply)).Decode(reply); err != nil {
		log.Fatalf("labrpc: the reply to %s does not decode into a %T: %v", svcMeth, reply, err)
	}
	return true
}

// A Network connects client ends with servers.
type Network struct {
	requests chan request // unbuffered, shared by all ends
	done     chan struct{}
	count    int64 // atomic; calls attempted
	bytes    int64 // atomic; arguments attempted plus replies delivered

	mu             sync.Mutex
	reliable       bool
	longDelays     bool
	longReordering bool
	wires          map[interface{}]*wire   // by end name
	servers        map[interface{}]*Server // nil once deleted
}

// A wire is what the network knows about the name of an end. The zero value leads nowhere.
type wire struct {
	hasEnd  bool
	enabled bool
	server  interface{} // its name
}

// wire needs mu.
func (rn *Network) wire(endname interface{}) *wire {
	w := rn.wires[endname]
	if w == nil {
		w = &wire{}
		rn.wires[endname] = w
	}
	return w
}

// MakeNetwork returns a reliable network without ends or servers. It runs one
// goroutine until Cleanup, and one or two for each call under way.
func MakeNetwork() *Network {
	rn := &Network{
		requests: make(chan request),
		done:     make(chan struct{}),
		reliable: true,
		wires:    map[interface{}]*wire{},
		servers:  map[interface{}]*Server{},
	}
	go rn.accept()
	return rn
}

// accept counts what arrives before anything is decided about it.
func (rn *Network) accept() {
	for {
		select {
		case req := <-rn.requests:
			atomic.AddInt64(&rn.count, 1)
			atomic.AddInt64(&rn.bytes, int64(len(req.args)))
			go rn.process(req)
		case <-rn.done:
			return
		}
	}
}

// Cleanup stops the network: later calls return false. Calls already accepted
// run to their end and are not waited for. Calling it twice panics.
func (rn *Network) Cleanup() {
	close(rn.done)
}

// Reliable switches between a network that delivers everything at once and one
// that delays requests by up to 26 ms and loses a tenth of the requests and a
// tenth of the replies.
func (rn *Network) Reliable(yes bool) {
	rn.mu.Lock()
	defer rn.mu.Unlock()
	rn.reliable = yes
}

// LongReordering makes two thirds of the replies arrive 0.2 to 2.2 s late.
func (rn *Network) LongReordering(yes bool) {
	rn.mu.Lock()
	defer rn.mu.Unlock()
	rn.longReordering = yes
}

// LongDelays makes a call that reaches no server fail only after up to 7 s
// instead of 0.1 s.
func (rn *Network) LongDelays(yes bool) {
	rn.mu.Lock()
	defer rn.mu.Unlock()
	rn.longDelays = yes
}

// A path is what the network knows about an end at one instant.
type path struct {
	enabled        bool
	servername     interface{}
	server         *Server
	reliable       bool
	longReordering bool
	longDelays     bool
}

func (rn *Network) lookup(endname interface{}) path {
	rn.mu.Lock()
	defer rn.mu.Unlock()
	servername := rn.wire(endname).server
	return path{
		enabled:        rn.wire(endname).enabled,
		servername:     servername,
		server:         rn.servers[servername],
		reliable:       rn.reliable,
		longReordering: rn.longReordering,
		longDelays:     rn.longDelays,
	}
}

// isServerDead tells whether the caller lost its server since p was looked up:
// by being disabled, or because another server or none has taken the name.
func (rn *Network) isServerDead(endname interface{}, p path) bool {
	rn.mu.Lock()
	defer rn.mu.Unlock()
	return !rn.wire(endname).enabled || rn.servers[p.servername] != p.server
}

// process takes one request through the network and answers it.
func (rn *Network) process(req request) {
	p := rn.lookup(req.endname)
	if !p.enabled || p.servername == nil || p.server == nil {
		// What a caller sees as a timeout.
		limit := 100
		if p.longDelays {
			limit = 7000
		}
		// In a synctest bubble, timers that are due at once can crash Go's race detector.
		if delay := rand.Intn(limit); delay > 0 {
			time.AfterFunc(milliseconds(delay), func() { req.answer <- response{} })
		} else {
			req.answer <- response{}
		}
		return
	}

	if !p.reliable {
		time.Sleep(milliseconds(rand.Intn(27)))
		if rand.Intn(1000) < 100 {
			req.answer <- response{}
			return
		}
	}

	resp := rn.await(req, p)
	switch {
	case !resp.ok:
		req.answer <- resp
	case !p.reliable && rand.Intn(1000) < 100:
		req.answer <- response{}
	case p.longReordering && rand.Intn(900) < 600:
		// Nested draws: short delays are likelier than long ones.
		delay := 200 + rand.Intn(1+rand.Intn(2000))
		time.AfterFunc(milliseconds(delay), func() { rn.deliver(req, resp) })
	default:
		rn.deliver(req, resp)
	}
}

// await runs the handler and waits for it, but not beyond the death of its
// server, which is looked for every 100 ms and once when the handler is done:
// a reply of a server that died meanwhile is never seen by anybody.
func (rn *Network) await(req request, p path) response {
	handled := make(chan response, 1) // room for a result nobody waits for
	go func() { handled <- p.server.dispatch(req) }()

	look := time.NewTicker(milliseconds(100))
	defer look.Stop()
	for {
		select {
		case resp := <-handled:
			if rn.isServerDead(req.endname, p) {
				return response{}
			}
			return resp
		case <-look.C:
			if rn.isServerDead(req.endname, p) {
				return response{}
			}
		}
	}
}

func (rn *Network) deliver(req request, resp response) {
	atomic.AddInt64(&rn.bytes, int64(len(resp.reply)))
	req.answer <- resp
}

// MakeEnd makes a client end, which is disabled and connected to nothing. A
// name in use already ends the process.
func (rn *Network) MakeEnd(endname interface{}) *ClientEnd {
	rn.mu.Lock()
	defer rn.mu.Unlock()
	if rn.wire(endname).hasEnd {
		log.Fatalf("labrpc: MakeEnd: the network already has an end named %v", endname)
	}
	*rn.wire(endname) = wire{hasEnd: true}
	return &ClientEnd{endname: endname, requests: rn.requests, done: rn.done}
}

// AddServer makes rs reachable under a name, in place of any server there.
func (rn *Network) AddServer(servername interface{}, rs *Server) {
	rn.mu.Lock()
	defer rn.mu.Unlock()
	rn.servers[servername] = rs
}

// DeleteServer makes a server unreachable. Its handlers run on, unheard.
func (rn *Network) DeleteServer(servername interface{}) {
	rn.mu.Lock()
	defer rn.mu.Unlock()
	rn.servers[servername] = nil
}

// Connect points an end to a server, which need not exist yet. The end has
// still to be enabled.
func (rn *Network) Connect(endname interface{}, servername interface{}) {
	rn.mu.Lock()
	defer rn.mu.Unlock()
	rn.wire(endname).server = servername
}

// Enable lets an end carry calls, or cuts it off.
func (rn *Network) Enable(endname interface{}, enabled bool) {
	rn.mu.Lock()
	defer rn.mu.Unlock()
	rn.wire(endname).enabled = enabled
}

// GetCount returns the number of requests the named server has been handed.
// The server must be there: it panics after DeleteServer.
func (rn *Network) GetCount(servername interface{}) int {
	rn.mu.Lock()
	defer rn.mu.Unlock()
	return rn.servers[servername].GetCount()
}

// GetTotalCount returns the number of calls attempted, lost ones included.
func (rn *Network) GetTotalCount() int {
	return int(atomic.LoadInt64(&rn.count))
}

// GetTotalBytes returns the encoded size in bytes of the arguments of all
// calls attempted and of all replies delivered.
func (rn *Network) GetTotalBytes() int64 {
	return atomic.LoadInt64(&rn.bytes)
}

func milliseconds(n int) time.Duration {
	return time.Duration(n) * time.Millisecond
}

// A Server is a set of services that share one name on the network.
type Server struct {
	mu       sync.Mutex
	services map[string]*Service
	count    int // requests dispatched
}

// MakeServer returns a server without services.
func MakeServer() *Server {
	return &Server{services: map[string]*Service{}}
}

// AddService adds svc under the name of its receiver's type.
func (rs *Server) AddService(svc *Service) {
	rs.mu.Lock()
	defer rs.mu.Unlock()
	rs.services[svc.name] = svc
}

// GetCount returns the number of requests handed to this server.
func (rs *Server) GetCount() int {
	rs.mu.Lock()
	defer rs.mu.Unlock()
	return rs.count
}

// dispatch runs the handler that req names, in the calling goroutine. A service
// or method that does not exist is a mistake in the program and ends it.
func (rs *Server) dispatch(req request) response {
	// The last dot, because a service name may have dots of its own.
	dot := strings.LastIndex(req.svcMeth, ".")
	method := req.svcMeth[dot+1:]
	service := req.svcMeth[:len(req.svcMeth)-len(method)]
	service = strings.TrimSuffix(service, ".")

	rs.mu.Lock()
	rs.count++
	svc := rs.services[service]
	var known []string
	if svc == nil {
		for name := range rs.services {
			known = append(known, name)
		}
	}
	rs.mu.Unlock()

	if svc == nil {
		sort.Strings(known)
		log.Fatalf("labrpc: no service %q for the call %s; this server has %v", service, req.svcMeth, known)
	}
	return svc.dispatch(method, req)
}

// A Service is an object some of whose methods can be called over the network.
type Service struct {
	name     string
	receiver reflect.Value
	methods  map[string]reflect.Method
}

// MakeService exposes the methods of receiver, usually a pointer, that are
// exported, take two arguments of which the second is a pointer, and return
// nothing. Other methods are passed over. The service is named after the
// receiver's type. Handlers run concurrently, each in its own goroutine.
func MakeService(receiver interface{}) *Service {
	svc := &Service{
		receiver: reflect.ValueOf(receiver),
		methods:  map[string]reflect.Method{},
	}
	svc.name = reflect.Indirect(svc.receiver).Type().Name()

	t := svc.receiver.Type()
	for i := 0; i < t.NumMethod(); i++ { // exported ones only
		m := t.Method(i)
		// The receiver counts as the first of three arguments.
		if m.Type.NumIn() == 3 && m.Type.In(2).Kind() == reflect.Ptr && m.Type.NumOut() == 0 {
			svc.methods[m.Name] = m
		}
	}
	return svc
}

func (svc *Service) dispatch(name string, req request) response {
	method, ok := svc.methods[name]
	if !ok {
		known := make([]string, 0, len(svc.methods))
		for n := range svc.methods {
			known = append(known, n)
		}
		sort.Strings(known)
		log.Fatalf("labrpc: no method %q for the call %s; %s has %v", name, req.svcMeth, svc.name, known)
	}

	// Arguments that do not decode arrive as far as they did.
	args := reflect.New(req.argsType)
	_ = labgob.NewDecoder(bytes.NewReader(req.args)).Decode(args.Interface())

	reply := reflect.New(method.Type.In(2).Elem())
	method.Func.Call([]reflect.Value{svc.receiver, args.Elem(), reply})

	var buf bytes.Buffer
	if err := labgob.NewEncoder(&buf).EncodeValue(reply); err != nil {
		log.Fatalf("labrpc: the reply of %s cannot be encoded: %v", req.svcMeth, err)
	}
	return response{ok: true, reply: buf.Bytes()}
}

// The labs have had the following since 2024.

// The limits of the network's delays, in milliseconds.
const (
	SHORTDELAY = 27              // a request's, on an unreliable network
	LONGDELAY  = 7000            // a failure's, with long delays
	MAXDELAY   = LONGDELAY + 100 // no call outlasts its handler by more, except for reordering
)

// IsReliable tells whether the network delivers everything at once.
func (rn *Network) IsReliable() bool {
	rn.mu.Lock()
	defer rn.mu.Unlock()
	return rn.reliable
}

// IsLongDelays tells whether a call that reaches no server fails late.
func (rn *Network) IsLongDelays() bool {
	rn.mu.Lock()
	defer rn.mu.Unlock()
	return rn.longDelays
}

// DeleteEnd forgets a client end, whose calls will fail from now on. A name
// that no end has ends the process.
func (rn *Network) DeleteEnd(endname interface{}) {
	rn.mu.Lock()
	defer rn.mu.Unlock()
	if !rn.wire(endname).hasEnd {
		log.Fatalf("labrpc: DeleteEnd: the network has no end named %v", endname)
	}
	delete(rn.wires, endname)
}
