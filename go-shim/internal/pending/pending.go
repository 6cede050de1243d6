// Package pending keeps the calls that wait until a log's entry is applied.
package pending

import (
	"context"
	"sync"
	"sync/atomic"
)

// Call waits for the entry that this server, as the leader of Term, appended at
// Index.
type Call struct {
	Index, Term uint64

	done    chan struct{} // closed when value and err are set
	settled bool          // guarded by Calls.mu
	value   any
	err     error
}

// New makes a call whose entry is not in the log yet.
func New() *Call { return &Call{done: make(chan struct{})} }

// Calls are the waiting calls of a server. Each is settled once: by the entry
// that is applied at its index, or by an event after which nobody can tell. The
// zero value is empty. Its methods may be called from any goroutine.
type Calls struct {
	count    atomic.Int64 // len(byIndex), to be read without the lock
	resuming atomic.Int64 // calls that are settled and whose Wait has not returned
	mu       sync.Mutex
	byIndex  map[uint64]*Call
}

// Len is the number of waiting calls.
func (cs *Calls) Len() int { return int(cs.count.Load()) }

// Resuming is the number of calls that are settled and whose Wait has not returned yet. It is
// meaningful if Wait is called once for every call.
func (cs *Calls) Resuming() int { return int(cs.resuming.Load()) }

// Add registers a call, before its entry can be applied. The calls of earlier
// terms have been failed by then.
func (cs *Calls) Add(index, term uint64) *Call {
	c := New()
	cs.AddAll(index, term, []*Call{c})
	return c
}

// AddAll is Add for calls whose entries stand one after the other, from an index on.
func (cs *Calls) AddAll(index, term uint64, calls []*Call) {
	cs.mu.Lock()
	defer cs.mu.Unlock()
	if cs.byIndex == nil {
		cs.byIndex = map[uint64]*Call{}
	}
	for i, c := range calls {
		c.Index, c.Term = index+uint64(i), term
		if !c.settled {
			cs.byIndex[c.Index] = c
		}
	}
	cs.count.Store(int64(len(cs.byIndex)))
}

// Refuse settles a call with an error, whether its entry is in the log or not.
func (cs *Calls) Refuse(c *Call, err error) {
	cs.mu.Lock()
	defer cs.mu.Unlock()
	cs.settle(c, nil, err)
}

// Wait returns what the call was settled with, or the error of ctx.
func (cs *Calls) Wait(ctx context.Context, c *Call) (value any, err error) {
	if ctx.Done() == nil {
		<-c.done // a select takes twice as long
	} else {
		select {
		case <-c.done:
		case <-ctx.Done():
			cs.Refuse(c, ctx.Err())
		}
	}
	cs.resuming.Add(-1)
	return c.value, c.err
}

// Applied settles the call at index after an entry of this term was applied
// there. It fails with superseded if the call's entry was of another term.
func (cs *Calls) Applied(index, term uint64, value any, superseded error) {
	if cs.count.Load() == 0 {
		return
	}
	cs.mu.Lock()
	defer cs.mu.Unlock()
	switch c := cs.byIndex[index]; {
	case c == nil:
	case c.Term == term:
		cs.settle(c, value, nil)
	default:
		cs.settle(c, nil, superseded)
	}
}

// Fail settles the calls for which the condition holds with an error.
func (cs *Calls) Fail(err error, condition func(*Call) bool) {
	if cs.count.Load() == 0 {
		return
	}
	cs.mu.Lock()
	defer cs.mu.Unlock()
	for _, c := range cs.byIndex {
		if condition(c) {
			cs.settle(c, nil, err)
		}
	}
}

// settle removes c and wakes its caller, once. mu is held.
func (cs *Calls) settle(c *Call, value any, err error) {
	if c.settled {
		return
	}
	c.settled = true
	if cs.byIndex[c.Index] == c {
		delete(cs.byIndex, c.Index)
	}
	cs.count.Store(int64(len(cs.byIndex)))
	c.value, c.err = value, err
	cs.resuming.Add(1)
	close(c.done)
}
