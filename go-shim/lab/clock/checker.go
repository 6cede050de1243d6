//go:build go1.25

package clock

import (
	"sync/atomic"
	"time"
)

// The linearizability checker can take exponential time, so the labs give it a timeout, and most
// accept the history when it expires. The checker therefore sleeps for the CPU time that it uses.
// Too high a charge would accept histories that the checker rejects in real time.

// A seeded run estimates the checker's CPU time from these costs, which were measured on three histories.
const (
	stepCost       = time.Microsecond
	comparisonCost = 30 * time.Nanosecond
)

// checkerSleep is the estimated CPU time between two sleeps.
const checkerSleep = time.Millisecond

var checkerSteps, checkerCPU, busyCheckers atomic.Int64

// CheckerStep lets the timeout of the lab's linearizability checker expire in a test that runs on a
// virtual clock. That clock does not advance while code computes, so CheckerStep periodically
// sleeps for as long as the checker has computed. The labrun tool inserts a call before each
// operation that the checker tries on its model.
func CheckerStep() {
	if seeded {
		chargeChecker(stepCost)
	} else if virtual && checkerSteps.Add(1)%16 == 0 {
		used := cpuTime()
		paceChecker(min(used-time.Duration(checkerCPU.Swap(int64(used))), 50*time.Millisecond))
	}
}

// CheckerComparison is like [CheckerStep], for the time that the linearizability checker spends
// comparing a new state with the states that it has already visited. A single step can need
// thousands of these comparisons. The labrun tool inserts a call before each one.
func CheckerComparison() {
	if seeded {
		chargeChecker(comparisonCost)
	}
}

// chargeChecker adds to the estimate, and sleeps when it passes a multiple of checkerSleep. The
// checker has a goroutine for each key, and these share the cluster's CPUs.
func chargeChecker(cost time.Duration) {
	if time.Duration(checkerCPU.Add(int64(cost)))%checkerSleep >= cost {
		return
	}
	share := max(1, float64(busyCheckers.Add(1))/cluster.cpus)
	paceChecker(time.Duration(share * float64(checkerSleep)))
	busyCheckers.Add(-1)
}

// paceChecker sleeps for d of CPU time, unless the run is unpaced.
func paceChecker(d time.Duration) {
	if !unpaced(d) {
		time.Sleep(held.add(d))
	}
}
