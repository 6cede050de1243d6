package rafttest

import (
	"fmt"
	"io"
	"runtime"
	"sync"
	"sync/atomic"
	"time"

	"pontoon.dev/go-shim/raft"
)

// The function that Save returns may hold a mutex that a call of the FSM needs, and virtual time stands
// still while a goroutine waits for a mutex. So the slow writer never sleeps during a call of the
// FSM, or inside that function.

const (
	// writerDelayMax bounds the delay of a snapshot writer.
	writerDelayMax = time.Minute
	// callWait is how long a writer waits for one call of the FSM.
	callWait = 2 * time.Second
)

// calls lets a snapshot writer follow the calls of its FSM.
type calls struct {
	began             chan struct{} // has a value if a call has begun since the writer last looked
	started, returned atomic.Uint64
	gate              atomic.Pointer[chan struct{}] // if set, calls wait until it is closed
}

func (c *calls) enter() (leave func()) {
	c.started.Add(1)
	select {
	case c.began <- struct{}{}:
	default:
	}
	if gate := c.gate.Load(); gate != nil {
		<-*gate
	}
	return func() { c.returned.Add(1) }
}

// yield reports whether the calls that have begun return soon. If not, one may wait for the writer.
func (c *calls) yield() bool {
	started := c.started.Load()
	for range 1000 {
		if c.returned.Load() >= started {
			return true
		}
		runtime.Gosched()
	}
	return false
}

// Save returns a slow writer, which exposes a function that reads the live state.
func (r *replica[F]) Save() (func(w io.Writer) error, error) {
	defer r.enter()()
	index := r.applied.Load()
	r.compareState(index, whenApplied)
	report := func(err error) {
		r.failUnlessStopped(fmt.Errorf("server %d cannot save a snapshot after index %d: %w", r.id, index, err))
	}
	write, err := any(r.fsm).(raft.Saver).Save()
	if err != nil {
		report(err)
		return nil, err
	}
	select {
	case <-r.calls.began: // this call
	default:
	}
	delay := time.Duration(r.random.IntN(2)) * time.Duration(r.random.Int64N(int64(writerDelayMax)))
	return func(to io.Writer) error {
		w := &watchedWriter{Writer: to, beforeWrite: func() {}}
		if r.delayWriter(delay) {
			w.beforeWrite = r.holdNextCall()
			defer w.beforeWrite()
		}
		err := write(w)
		if err != nil && !w.hasFailed.Load() {
			report(err)
		}
		return err
	}, nil
}

// delayWriter lets one call of the FSM run, and then more until the delay or the faults end. It reports
// whether the FSM takes calls while the writer waits.
func (r *replica[F]) delayWriter(delay time.Duration) bool {
	if !r.awaitCall(callWait, nil) {
		return false
	}
	for end := time.Now().Add(delay); r.calls.yield(); {
		if !time.Now().Before(end) || !r.awaitCall(time.Until(end), r.calm) {
			return true
		}
	}
	return false
}

// holdNextCall waits for a call of the FSM, which then runs during the returned function.
func (r *replica[F]) holdNextCall() (release func()) {
	gate := make(chan struct{})
	r.calls.gate.Store(&gate)
	r.awaitCall(callWait, nil)
	return sync.OnceFunc(func() {
		r.calls.gate.Store(nil)
		close(gate)
		r.calls.yield()
	})
}

// awaitCall reports whether a call of the FSM begins within the limit, and before cancel is closed.
func (r *replica[F]) awaitCall(limit time.Duration, cancel <-chan struct{}) bool {
	select {
	case <-r.calls.began:
		return true
	case <-time.After(limit):
	case <-cancel:
	case <-r.node.Done():
	}
	return false
}

// watchedWriter notes whether the node has failed a write, which is not the FSM's fault.
type watchedWriter struct {
	io.Writer
	beforeWrite func()
	hasFailed   atomic.Bool
}

func (w *watchedWriter) Write(b []byte) (int, error) {
	w.beforeWrite()
	count, err := w.Writer.Write(b)
	if err != nil {
		w.hasFailed.Store(true)
	}
	return count, err
}
