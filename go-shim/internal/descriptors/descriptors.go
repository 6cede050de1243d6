// Package descriptors lets a running node wait for a free file descriptor.
//
// A lack of descriptors says nothing about the disk or the files, and usually passes. So every step of a
// node that opens a file runs inside Waiter.Retry, and must be safe to repeat after a failed open. Sockets
// need no Waiter, because the transport already repeats each failed dial and accept.
package descriptors

import (
	"context"
	"errors"
	"os"
	"sync"
	"syscall"
	"time"
)

// The system does not announce a free descriptor, so Retry polls. Its pause doubles between these bounds.
const pauseMin, pauseMax = 10 * time.Millisecond, 200 * time.Millisecond

// ErrShortage marks a lack of descriptors that has no errno, because the library has reported it.
var ErrShortage = errors.New("no file descriptor is free")

// ErrDisplaced marks a save that waits because the log's files were moved, replaced or truncated. The error of that
// save also matches ErrShortage, so that it is retried.
var ErrDisplaced = errors.New("the log's files are not in their place")

// IsShortage reports whether err is a lack of descriptors, in the process or in the whole system.
func IsShortage(err error) bool {
	return errors.Is(err, syscall.EMFILE) || errors.Is(err, syscall.ENFILE) || errors.Is(err, ErrShortage)
}

// Waiter repeats steps that lack a descriptor. Its methods may be called from any goroutine. A nil Waiter
// makes one attempt, as suits a start or an offline tool.
type Waiter struct {
	stopped <-chan struct{}
	onWait  func() // called when a step begins to wait; may be nil

	mu      sync.Mutex
	waiting int   // calls of Retry
	cause   error // of the latest wait
}

// NewWaiter returns a Waiter that gives up when stopped is closed.
func NewWaiter(stopped <-chan struct{}) *Waiter { return &Waiter{stopped: stopped} }

// OnWait makes Retry call f whenever a step begins to wait. Call it before the first Retry.
func (w *Waiter) OnWait(f func()) { w.onWait = f }

// Retry calls step until its result is not a shortage, and returns that result. If ctx ends or the Waiter
// is stopped first, it returns the shortage.
func (w *Waiter) Retry(ctx context.Context, step func() error) error {
	err := step()
	if err == nil || w == nil || !IsShortage(err) {
		return err
	}
	w.begin(err)
	defer w.end()
	if w.onWait != nil {
		w.onWait()
	}
	for pause := pauseMin; IsShortage(err); pause = min(2*pause, pauseMax) {
		select {
		case <-time.After(pause):
			err = step()
		case <-ctx.Done():
			return errors.Join(ctx.Err(), err)
		case <-w.stopped:
			return err
		}
	}
	return err
}

// Open is os.OpenFile inside Retry. A new file is private.
func (w *Waiter) Open(ctx context.Context, path string, flags int) (file *os.File, err error) {
	err = w.Retry(ctx, func() error {
		file, err = os.OpenFile(path, flags, 0o600)
		return err
	})
	return file, err
}

func (w *Waiter) begin(cause error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.waiting++
	w.cause = cause
}

func (w *Waiter) end() {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.waiting--
}

// Shortage returns why a step is waiting, or nil if none is.
func (w *Waiter) Shortage() error {
	if w == nil {
		return nil
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.waiting == 0 {
		return nil
	}
	return w.cause
}
