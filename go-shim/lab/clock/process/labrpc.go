//go:build go1.25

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

// Dispatch passes an encoded request to its handler, and returns the encoded reply.
type Dispatch = func(method string, args []byte) ([]byte, bool)

var (
	ends     sync.Map // the tester's *ClientEnd by name
	shared   sync.Map // the ends that servers use
	services sync.Map // the name of each *Service, until it is added to a server
)

// NewEnd records a ClientEnd that labrpc's Network.MakeEnd has returned for a name.
func NewEnd(name, end any) {
	if server() == nil {
		ends.Store(name, end)
	}
}

// TestersEnd returns the ClientEnd that the tester created for a name, so that a server can use the
// tester's network directly. It returns nil if the caller is not a server.
func TestersEnd(name any) any {
	end, ok := ends.Load(name)
	if !ok || server() == nil {
		return nil
	}
	shared.Store(end, true)
	return end
}

// Connected reports whether a ClientEnd belongs to the tester's network. A server need not redirect
// such an end to the tester.
func Connected(end any) bool {
	_, ok := shared.Load(end)
	if !ok && server() != nil {
		unsupported("the servers' labrpc ends do not have the names of the tester's")
	}
	return ok
}

// NewService records an RPC service that labrpc's MakeService has returned. library is true if the
// Raft is not the student's. Such a Raft's goroutines do not call Check, so killing the process
// calls its Kill method instead.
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

// AddService records how the calling server handles the requests for a service.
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

// Route wraps the function by which the tester's network reaches the server that the caller
// has just started. A request fails when the server exits.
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
