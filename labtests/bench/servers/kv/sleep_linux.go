package kv

import (
	"syscall"
	"time"
)

// sleepExactly blocks the calling thread in nanosleep for d.
//
// time.Sleep would measure Go's timers instead of the Raft library. On Linux, an idle Go process waits for its next
// timer in whole milliseconds, so a sleep ends up to a millisecond late, depending on what else wakes the process.
func sleepExactly(d time.Duration) {
	if d <= 0 {
		return
	}
	// A signal, such as Go's preemption signal, ends nanosleep early with EINTR. The clock gives the remaining
	// time, because the remainder that nanosleep reports would add the delay of each interruption.
	for end := time.Now().Add(d); d > 0; d = time.Until(end) {
		remaining := syscall.NsecToTimespec(d.Nanoseconds())
		_ = syscall.Nanosleep(&remaining, nil)
	}
}
