package checkcmd

import (
	"syscall"
	"time"
)

// budget limits the CPU time of labrun and its child processes, which must run one at a time. A seeded process
// has one thread, so a wall-clock timeout of what is left keeps it within the limit, whatever its code does.
type budget struct {
	used  func() time.Duration
	limit time.Duration
}

// shortestRun is the least time for which a process is started.
const shortestRun = 200 * time.Millisecond

func newBudget(limit time.Duration) *budget {
	before := cpuTime()
	return &budget{used: func() time.Duration { return cpuTime() - before }, limit: limit}
}

func (b *budget) left() time.Duration { return b.limit - b.used() }

// spent is always false for a nil budget.
func (b *budget) spent() bool { return b != nil && b.left() < shortestRun }

// cpuTime returns the CPU time of this process and of its children that have ended.
func cpuTime() (total time.Duration) {
	for _, who := range []int{syscall.RUSAGE_SELF, syscall.RUSAGE_CHILDREN} {
		var usage syscall.Rusage
		_ = syscall.Getrusage(who, &usage) // it fails only for invalid arguments
		total += time.Duration(usage.Utime.Nano() + usage.Stime.Nano())
	}
	return total
}
