package lines

import (
	"reflect"
	"testing"

	"pontoon.dev/go-shim/trace"
)

// asStudent records the lines of this file, on one goroutine.
func asStudent(t *testing.T) {
	on, goroutines, patch.self = true, make([]goroutine, 2), func() (uint64, uintptr) { return 1, 0 }
	t.Cleanup(func() { on, patch.self = false, nil })
	Source("server.go")
}

// sender returns the server to which an RPC from here is attributed.
func sender() int {
	return Event(&trace.Event{Kind: trace.Send, Message: &trace.Message{ID: 1}})[0].Server
}

type Clerk struct{}

func (*Clerk) Get(server chan int) { server <- sender() }

func TestAClerksLinesHaveNoServer(t *testing.T) {
	asStudent(t)
	s := &Server{id: 2}
	leave := func(method string) { Event(&trace.Event{Kind: trace.Leave, Text: method}) }
	s.Runs()
	if leave("Snapshot"); sender() != 2 {
		t.Error("a service lost its server by calling Raft")
	}
	if leave("Kill"); sender() != trace.None {
		t.Error("the goroutine that killed a server still belongs to it")
	}
	s.Runs() // as by any method of Raft that the service's constructor calls
	server := make(chan int)
	go new(Clerk).Get(server)
	if got := <-server; got != trace.None {
		t.Errorf("a clerk belongs to server %d", got)
	}
}

func TestANilServiceHasNoState(t *testing.T) {
	st := &state{parts: map[string]part{}}
	if st.collect(&walker{}, "", reflect.ValueOf((*struct{ data map[string]string })(nil))); len(st.parts) > 0 {
		t.Errorf("got %v", st.parts)
	}
}
