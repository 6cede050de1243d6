// Package probe measures how late timers fire while a lab's test runs in real time. labrun,
// Pontoon's test runner, imports it into the test binary, where it starts by itself.
//
// The environment variable [protocol.ProbeEnv] names the file for the results. The process may exit
// at any time, so the package rewrites that file periodically. It holds three durations, in
// nanoseconds:
//
//   - the longest delay of a timer;
//   - the sum of all delays that were longer than [protocol.LateFrom];
//   - the total time that the process's threads waited for a CPU (measured only on Linux).
package probe

import (
	"fmt"
	"os"
	"path/filepath"
	"time"

	"pontoon.dev/inject/clock/protocol"
)

const reportEvery = 200 * time.Millisecond

func init() {
	if file, err := os.OpenFile(os.Getenv(protocol.ProbeEnv), os.O_WRONLY, 0); err == nil {
		go measure(file, time.Now()) // the process may stall before the goroutine first runs
	}
}

func measure(file *os.File, begin time.Time) {
	var worst, late time.Duration
	written := begin
	for {
		time.Sleep(protocol.ProbeEvery)
		now := time.Now()
		delay := now.Sub(begin) - protocol.ProbeEvery
		worst = max(worst, delay)
		if delay > protocol.LateFrom {
			late += delay
		}
		if delay > protocol.LateFrom || now.Sub(written) > reportEvery {
			_, _ = file.WriteAt(fmt.Appendf(nil, "%20d %20d %20d\n", worst, late, runQueueTime()), 0)
			written = now
		}
		begin = now // a stall during the write counts too
	}
}

// runQueueTime returns the total time that the process's threads were runnable but not running.
func runQueueTime() (sum int64) {
	names, _ := filepath.Glob("/proc/self/task/*/schedstat")
	for _, name := range names {
		var ran, waited int64
		if text, err := os.ReadFile(name); err == nil {
			if _, err := fmt.Sscan(string(text), &ran, &waited); err == nil {
				sum += waited
			}
		}
	}
	return sum
}
