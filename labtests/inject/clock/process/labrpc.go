package process

import (
	"reflect"
	"runtime/pprof"
	"strings"
	"sync"
)

// With real processes, an RPC between servers passes through two sockets, into the tester's
// labrpc network and out of it. labrun calls the functions below from package labrpc to connect
// the servers to that network directly. This saves most of the encoding, and lets a trace
// follow a request to its handler.

// Dispatch is a function that passes the encoded arguments of an RPC to the handler of the named
// method. It returns the encoded reply, and whether the call succeeded.
type Dispatch = func(method string, args []byte) ([]byte, bool)

var (
	ends     sync.Map // the tester's *ClientEnd by name
	shared   sync.Map // the ends that servers use
	services sync.Map // the name of each *Service, until it is added to a server
)

// NewEnd remembers the RPC endpoint (a labrpc.ClientEnd) that the tester has created under the
// given name, so that [TestersEnd] can find it. The labrun tool inserts a call into labrpc's
// Network.MakeEnd.
func NewEnd(name, end any) {
	if server() == nil {
		ends.Store(name, end)
	}
}

// TestersEnd returns the RPC endpoint (a labrpc.ClientEnd) that the test created under the given
// name. A simulated server uses this endpoint to send RPCs directly on the test's network, instead
// of through a socket. The result is nil if the name is unknown, or if the caller is not a
// simulated server.
func TestersEnd(name any) any {
	end, ok := ends.Load(name)
	if !ok || server() == nil {
		return nil
	}
	shared.Store(end, true)
	return end
}

// Connected reports whether an RPC endpoint (a labrpc.ClientEnd) was returned by [TestersEnd], and
// so sends directly on the test's network. If a simulated server passes any other endpoint,
// Connected stops the test: see [Unsupported].
func Connected(end any) bool {
	_, ok := shared.Load(end)
	if !ok && server() != nil {
		unsupported("the servers' labrpc ends do not have the names of the tester's")
	}
	return ok
}

// NewService records an RPC service that labrpc.MakeService has created in a simulated server. The
// second argument is the object whose methods handle the RPCs.
//
// Set the last argument to true if a Raft library, such as Pontoon, replaces the student's Raft. A
// library's goroutines never call [Check], so killing the simulated process would not stop them.
// NewService therefore arranges to call that Raft's Kill method when the process ends.
func NewService(service, receiver any, library bool) {
	p := server()
	if p == nil {
		return
	}
	name := reflect.Indirect(reflect.ValueOf(receiver)).Type().Name()
	services.Store(service, name)
	if raft, ok := receiver.(interface{ Kill() }); ok && library && name == "Raft" {
		system.mu.Lock()
		defer system.mu.Unlock()
		p.hold(&killer{raft.Kill, current()})
	}
}

// killer stops a Raft when its process exits.
type killer struct {
	kill  func()
	owner *role
}

func (k *killer) Close() error {
	go func() {
		pprof.SetGoroutineLabels(k.owner.label)
		k.kill()
	}()
	return nil
}

// AddService registers dispatch as the handler of an RPC service in the calling simulated server,
// so that [Route] can deliver requests to it directly. service is a value that was passed to
// [NewService].
func AddService(service any, dispatch Dispatch) {
	name, ok := services.LoadAndDelete(service)
	p, label := server(), current().label
	if !ok || p == nil {
		return
	}
	system.mu.Lock()
	defer system.mu.Unlock()
	p.services[name.(string)] = func(method string, args []byte) ([]byte, bool) {
		pprof.SetGoroutineLabels(label)
		Check()
		return dispatch(method, args)
	}
}

// Route returns a function that delivers RPCs to the simulated server that the calling goroutine
// started most recently. If the server has registered the RPC's service with [AddService], the
// function calls its handler directly, and fails if the server exits during the call. It passes all
// other RPCs to throughSocket.
func Route(throughSocket Dispatch) Dispatch {
	p := current().child
	system.mu.Lock()
	defer system.mu.Unlock()
	if p == nil || p.routed {
		unsupported("the harness does not add each server to the network right after starting it")
	}
	p.routed = true
	return func(method string, args []byte) ([]byte, bool) {
		system.mu.Lock()
		dispatch := p.services[method[:max(0, strings.LastIndex(method, "."))]]
		system.mu.Unlock()
		if dispatch == nil {
			return throughSocket(method, args)
		}
		var reply []byte
		handled := make(chan bool, 1)
		go func() {
			var ok bool
			reply, ok = dispatch(method, args)
			handled <- ok
		}()
		select {
		case ok := <-handled:
			return reply, ok
		case <-p.exited:
			return nil, false
		}
	}
}
