//go:build !linux

package kv

import "time"

// sleepExactly sleeps for d. Package syscall has no nanosleep for macOS, where Go's timers wait in kqueue, whose timeout
// is not rounded to milliseconds.
func sleepExactly(d time.Duration) { time.Sleep(d) }
