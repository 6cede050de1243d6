// Package pending tracks the calls that wait until a log entry is applied.
package pending

import (
	"context"
	"slices"
	"sort"
	"sync"
	"sync/atomic"
)

// Call waits for the entry that this server, as the leader of Term, appended at Index.
type Call struct {
	Index, Term uint64

	done     chan struct{} // receives one value when value and err are set
	isListed bool          // in Calls.list and not settled; guarded by Calls.mu
	settled  bool          // guarded by Calls.mu
	value    any
	err      error
}

// Calls are the waiting calls of a server. Each is settled once: by the entry that is applied at
// its index, or by an event that makes its outcome unknown. The zero value is empty. Its methods
// may be called from any goroutine.
type Calls struct {
	count    atomic.Int64 // calls in list that are not settled
	resuming atomic.Int64 // calls that are settled and whose Wait has not returned
	// free is not a global pool, because a channel cannot move between synctest bubbles.
	free sync.Pool

	mu sync.Mutex
	// list[head:] is ordered by index and begins with a call that is not settled. Entries are
	// appended and applied in order, so the usual operations touch only its ends.
	list []*Call
	head int
}

// New returns a call whose entry is not in the log yet.
func (cs *Calls) New() *Call {
	if c, ok := cs.free.Get().(*Call); ok {
		return c
	}
	return &Call{done: make(chan struct{}, 1)}
}

// Recycle lets New reuse a call. It is allowed only after Wait has returned without an error.
func (cs *Calls) Recycle(c *Call) {
	*c = Call{done: c.done}
	cs.free.Put(c)
}

// Len is the number of waiting calls.
func (cs *Calls) Len() int { return int(cs.count.Load()) }

// Resuming is the number of calls that are settled and whose Wait has not returned yet. It is
// meaningful if Wait is called once for every call.
func (cs *Calls) Resuming() int { return int(cs.resuming.Load()) }

// Add registers a new call, before its entry can be applied.
func (cs *Calls) Add(index, term uint64) *Call {
	c := cs.New()
	cs.AddAll(index, term, []*Call{c})
	return c
}

// AddAll registers calls whose entries have consecutive indexes, beginning with index.
func (cs *Calls) AddAll(index, term uint64, calls []*Call) {
	cs.mu.Lock()
	defer cs.mu.Unlock()
	if cs.head > len(cs.list)/2 {
		cs.list, cs.head = slices.Delete(cs.list, 0, cs.head), 0
	}
	added := 0
	for i, c := range calls {
		if c.Index, c.Term = index+uint64(i), term; c.settled {
			continue
		}
		c.isListed = true
		added++
		if n := len(cs.list); n == cs.head || cs.list[n-1].Index <= c.Index {
			cs.list = append(cs.list, c)
		} else {
			cs.list = slices.Insert(cs.list, cs.firstAfter(c.Index), c)
		}
	}
	cs.count.Add(int64(added))
}

// firstAfter returns the position in list of the first call with a higher index.
func (cs *Calls) firstAfter(index uint64) int {
	waiting := cs.list[cs.head:]
	return cs.head + sort.Search(len(waiting), func(i int) bool { return waiting[i].Index > index })
}

// AwaitsAny reports whether a call waits for an entry from index first to last.
func (cs *Calls) AwaitsAny(first, last uint64) bool {
	cs.mu.Lock()
	defer cs.mu.Unlock()
	return slices.ContainsFunc(cs.list[cs.head:], func(c *Call) bool {
		return !c.settled && first <= c.Index && c.Index <= last
	})
}

// Refuse settles a call with an error, whether its entry is in the log or not.
func (cs *Calls) Refuse(c *Call, err error) {
	cs.mu.Lock()
	defer cs.mu.Unlock()
	cs.settle(c, nil, err)
	cs.trim()
}

// Wait returns what the call was settled with, or the error of ctx. It may be called once.
func (cs *Calls) Wait(ctx context.Context, c *Call) (value any, err error) {
	if len(c.done) > 0 || ctx.Done() == nil {
		<-c.done // a select takes twice as long
	} else {
		select {
		case <-c.done:
		case <-ctx.Done():
			cs.Refuse(c, ctx.Err())
			<-c.done
		}
	}
	cs.resuming.Add(-1)
	return c.value, c.err
}

// Applied settles the call at index after an entry of this term was applied there. The call fails
// with superseded if its entry was of another term.
//
// Rule 54: A call is matched with its entry by both index and term. It therefore never gets another command's
// result after a change of leader.
func (cs *Calls) Applied(index, term uint64, value any, superseded error) {
	if cs.count.Load() == 0 {
		return
	}
	cs.mu.Lock()
	defer cs.mu.Unlock()
	at := cs.head
	if at < len(cs.list) && cs.list[at].Index < index {
		at = cs.firstAfter(index - 1)
	}
	for at < len(cs.list) && cs.list[at].Index == index {
		c := cs.list[at]
		if c.Term != term || c.settled {
			cs.settle(c, nil, superseded)
			at++
			continue
		}
		// Its caller may recycle it as soon as it is settled, so it leaves the list first.
		if at == cs.head {
			cs.list[at] = nil
			cs.head++
			at++
		} else {
			cs.list = slices.Delete(cs.list, at, at+1)
		}
		cs.settle(c, value, nil)
	}
	cs.trim()
}

// Fail settles the calls for which the condition holds with an error.
func (cs *Calls) Fail(err error, condition func(*Call) bool) {
	if cs.count.Load() == 0 {
		return
	}
	cs.mu.Lock()
	defer cs.mu.Unlock()
	for _, c := range cs.list[cs.head:] {
		if !c.settled && condition(c) {
			cs.settle(c, nil, err)
		}
	}
	cs.trim()
}

// settle wakes the caller of c, once. mu is held.
func (cs *Calls) settle(c *Call, value any, err error) {
	if c.settled {
		return
	}
	if c.isListed {
		cs.count.Add(-1)
	}
	c.settled, c.isListed, c.value, c.err = true, false, value, err
	cs.resuming.Add(1)
	c.done <- struct{}{}
}

// trim drops the settled calls from the front of the list. mu is held.
func (cs *Calls) trim() {
	for cs.head < len(cs.list) && cs.list[cs.head].settled {
		cs.list[cs.head] = nil
		cs.head++
	}
}
