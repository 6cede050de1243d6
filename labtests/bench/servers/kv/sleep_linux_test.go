package kv

import (
	"runtime"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"
)

func TestSignalsDoNotShortenASleep(t *testing.T) {
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	thread := syscall.Gettid()

	var isDone atomic.Bool
	var sender sync.WaitGroup
	sender.Go(func() {
		for !isDone.Load() {
			if err := syscall.Tgkill(syscall.Getpid(), thread, syscall.SIGURG); err != nil { // Go's preemption signal
				t.Error(err)
				return
			}
			runtime.Gosched()
		}
	})
	defer sender.Wait()
	defer isDone.Store(true)

	const want = 50 * time.Millisecond
	began := time.Now()
	sleepExactly(want)
	if slept := time.Since(began); slept < want {
		t.Errorf("slept for %v, want at least %v", slept, want)
	}
}
