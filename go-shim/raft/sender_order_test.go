package raft

import (
	"strings"
	"testing"
	"testing/synctest"

	"pontoon.dev/go-shim/internal/core"
)

// The writer and the sender take requests from the core with the lock held, and send them without it.
// Each test plays one of the two and pauses between those steps, as a preempted goroutine would.

// sendOrder is a service's leader on a fake, whose Save lasts until the test ends it.
type sendOrder struct {
	*Node
	machine *fake
	endSave chan struct{}
	sent    []string // guarded by sendMu
}

func withSendOrder(t *testing.T, f func(s *sendOrder)) {
	onFake(t, func(n *Node, machine *fake, h *host) {
		s := &sendOrder{Node: n, machine: machine, endSave: make(chan struct{})}
		defer close(s.endSave)
		h.save = func([]byte) error { <-s.endSave; return nil }
		h.send = func(_ uint64, request []byte, _ func([]byte, error)) { s.sent = append(s.sent, string(request)) }
		n.with(func() { machine.deadline = core.NoDeadline })
		n.with(n.becomeService)
		f(s)
	})
}

// makeRequest has the core make a request. The caller holds mu.
func (s *sendOrder) makeRequest(text string) {
	s.machine.early = append(s.machine.early, core.Message{To: 2, Data: []byte(text)})
	s.replica.advance(s.machine.step())
}

func (s *sendOrder) expectSent(want string) {
	s.machine.Helper()
	synctest.Wait()
	s.sendMu.Lock()
	defer s.sendMu.Unlock()
	if got := strings.Join(s.sent, ", "); got != want {
		s.machine.Errorf("the transport got %q, want %q", got, want)
	}
}

func TestSenderDoesNotOvertakeTheWritersRequests(t *testing.T) {
	withSendOrder(t, func(s *sendOrder) {
		s.mu.Lock()
		s.makeRequest("first")
		writers := s.replica.takeTurn(true)
		s.makeRequest("second")
		s.mu.Unlock()
		s.expectSent("")

		go s.perform(writers)
		s.expectSent("first, second") // the second request does not wait for the Save
	})
}

func TestWriterDoesNotOvertakeTheSendersRequests(t *testing.T) {
	withSendOrder(t, func(s *sendOrder) {
		s.with(func() { s.makeRequest("first") })
		s.mu.Lock()
		s.makeRequest("second")
		senders := s.replica.takeTurn(false)
		s.makeRequest("third")
		s.mu.Unlock()
		if senders.output == nil || senders.batch != nil {
			s.machine.Fatalf("during the Save, the sender took %+v", senders)
		}
		s.endSave <- struct{}{}
		s.expectSent("first")

		s.perform(senders) // nothing else wakes the writer
		s.expectSent("first, second, third")
	})
}
