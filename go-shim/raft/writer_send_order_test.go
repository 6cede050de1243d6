package raft

import (
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"pontoon.dev/go-shim/internal/core"
)

// The writer and the timer take requests from the core with the lock held, and send them without it.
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
		n.with(func() { n.replica.isService = true })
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

func TestTimerDoesNotOvertakeTheWritersRequests(t *testing.T) {
	withSendOrder(t, func(s *sendOrder) {
		var wakeups atomic.Int64
		s.mu.Lock()
		s.replica.timer.callback = func() { wakeups.Add(1); s.onTimer() }
		s.makeRequest("first")
		b := s.replica.takeBatch()
		s.makeRequest("second")
		s.mu.Unlock()
		time.Sleep(5 * slowSave)
		if count := wakeups.Load(); count == 0 || count > int64(milliseconds(5*slowSave)) {
			s.machine.Errorf("the waiting timer fired %d times, want about once per millisecond", count)
		}

		go s.writeBatch(b)
		time.Sleep(5 * slowSave)
		s.expectSent("first, second") // the second request does not wait for the Save
	})
}

func TestWriterDoesNotOvertakeTheTimersRequests(t *testing.T) {
	withSendOrder(t, func(s *sendOrder) {
		s.with(func() {
			s.replica.timer.callback = func() {}
			s.makeRequest("first")
		})
		s.with(func() { s.makeRequest("second") })
		time.Sleep(5 * slowSave)
		s.mu.Lock()
		requests, sender := s.replica.onTimer()
		s.makeRequest("third")
		s.mu.Unlock()
		if len(requests) != 1 {
			s.machine.Fatalf("the timer took %d requests during the Save", len(requests))
		}
		s.endSave <- struct{}{}
		synctest.Wait()

		s.send(requests, sender)
		s.mu.Lock()
		s.replica.finishEarly() // nothing else wakes the writer
		s.mu.Unlock()
		s.expectSent("first, second, third")
	})
}
