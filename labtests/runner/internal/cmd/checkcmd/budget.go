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

// share is the CPU time that labrun check had used before its random schedules. Theirs is measured against it,
// because a Raft that stalls or retries without a pause makes them far more costly. The zero value sets no limit.
type share time.Duration

// The multiples of a share at which a phase ends, once the check has failed. With -run there is no share.
// Neither decides whether the check passes.
const (
	searchShare = 1.9
	shrinkShare = 2.3
)

func (s share) isUsed(multiple float64) bool {
	return s > 0 && float64(cpuTime()) > multiple*float64(s)
}

// cpuTime returns the CPU time of this process and of its children that have ended.
func cpuTime() (total time.Duration) {
	for _, who := range []int{syscall.RUSAGE_SELF, syscall.RUSAGE_CHILDREN} {
		var usage syscall.Rusage
		_ = syscall.Getrusage(who, &usage) // it fails only for invalid arguments
		total += time.Duration(usage.Utime.Nano() + usage.Stime.Nano())
	}
	return total
}
