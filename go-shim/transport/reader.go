package transport

import (
	"sync"
	"sync/atomic"
	"time"

	"pontoon.dev/go-shim/internal/goexit"
	"pontoon.dev/go-shim/internal/stack"
)

const (
	// briefTask is the mean duration up to which the reader runs tasks itself. A new goroutine adds little to a longer one,
	// and the requests that arrive meanwhile can then share a sync.
	briefTask = time.Millisecond
	// readerCheck is how often a timer looks whether the reader is stuck in a task. It notices that within two checks.
	readerCheck = 5 * time.Millisecond
	// readerRest is for how long the reader runs no task after it was stuck, or has seen a second group.
	readerRest = time.Second
)

// reader is the read side of a connection for requests. Each frame has a task, such as saving its entries or calling
// its callback. While the connection serves one busy group whose tasks are brief, the reading goroutine runs them itself, which saves
// waking another. If such a task takes long after all, a new goroutine takes over the reading.
type reader struct {
	// next reads a frame. It returns that frame's task, or nil if it has none.
	next     func() (*task, error)
	onGoexit func() // follows a call of runtime.Goexit by the connection
	ended    chan error

	origin    time.Time
	meanTask  atomic.Int64 // a moving average, in nanoseconds
	hasGroup  bool
	group     uint64        // of the latest task
	freeAt    time.Duration // since origin: when the reading goroutine was done with it
	restUntil time.Duration // since origin

	mu      sync.Mutex
	tasks   uint64 // counts those that the reading goroutine has begun
	isAway  bool   // it is in the latest of those
	checked uint64 // the count when the timer was set; 0 if it is not set
	timer   *time.Timer
}

// task is the work for one frame.
type task struct {
	group uint64
	run   func()
}

// readAll reads frames until next returns an error. It does not wait for their tasks.
func readAll(next func() (*task, error), onGoexit func()) error {
	r := &reader{next: next, onGoexit: onGoexit, ended: make(chan error, 1), origin: time.Now()}
	go r.read()
	return <-r.ended
}

// read is the reading goroutine, until it is replaced or the connection ends.
func (r *reader) read() {
	stack.Grow()
	for {
		var t *task
		var err error
		goexit.Run(func() { t, err = r.next() }, func() {
			r.onGoexit()
			r.ended <- ErrUnreachable
		})
		switch {
		case err != nil:
			r.ended <- err
			return
		case t == nil:
		case !r.mayRun(t):
			go func() {
				stack.Grow()
				r.measure(t)
			}()
		default:
			number := r.leave()
			r.measure(t)
			if !r.comeBack(number) {
				return
			}
			r.freeAt = time.Since(r.origin)
		}
	}
}

// mayRun reports whether the reading goroutine should run a task itself.
func (r *reader) mayRun(t *task) bool {
	now, meanTask := time.Since(r.origin), time.Duration(r.meanTask.Load())
	if r.hasGroup && t.group != r.group {
		r.restUntil = now + readerRest
	}
	idle := now - r.freeAt
	r.hasGroup, r.group, r.freeAt = true, t.group, now
	switch {
	case now < r.restUntil, meanTask >= briefTask:
		return false
	case idle >= readerCheck:
		return false // on a connection that is mostly idle, the timer would cost more than a goroutine
	default:
		return idle >= meanTask/4 // otherwise further frames may be waiting, which can share a sync
	}
}

func (r *reader) measure(t *task) {
	began := time.Since(r.origin)
	t.run()
	took := min(time.Since(r.origin)-began, 2*readerCheck) // one pause must not count for long
	r.meanTask.Add((int64(took) - r.meanTask.Load()) / 8)
}

// leave returns the number of the task that the reading goroutine begins. Most calls find the timer set.
func (r *reader) leave() (number uint64) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.tasks++
	r.isAway = true
	if r.checked == 0 {
		r.setTimer()
	}
	return r.tasks
}

// comeBack reports whether the goroutine that has run a task is still the reading one.
func (r *reader) comeBack(number uint64) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	if !r.isAway || r.tasks != number {
		return false
	}
	r.isAway = false
	return true
}

// setTimer needs mu.
func (r *reader) setTimer() {
	r.checked = r.tasks
	if r.timer == nil {
		r.timer = time.AfterFunc(readerCheck, r.check)
	} else {
		r.timer.Reset(readerCheck)
	}
}

func (r *reader) check() {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.tasks != r.checked {
		r.setTimer()
		return
	}
	r.checked = 0
	if r.isAway {
		r.isAway, r.restUntil = false, time.Since(r.origin)+readerRest
		go r.read()
	}
}
