package clock

import (
	"fmt"
	"reflect"
	"sync/atomic"
	"time"
)

// The linearizability checker can take exponential time, so the labs give it a timeout, and most
// accept the history when it expires. The checker therefore sleeps for the CPU time that it uses.
// Too high a charge would accept histories that the checker rejects in real time, so it is an estimate
// for a fast machine, which has a CPU for each key. The speed of this machine has no part in it.

// Each cost is about half of the least that porcupine 1.0.3 needed on an AMD EPYC of 2.45 GHz, on
// histories of 19 to 10,000 operations.
const (
	// stepCost is for trying an operation on the model.
	stepCost = 10 * time.Nanosecond
	// stateCost is for looking up the next state, if the model allows the operation.
	stateCost = 70 * time.Nanosecond
	// wordCost is added to stateCost for every 64 operations of the key. A state has a bit for each.
	wordCost = 2 * time.Nanosecond
	// comparisonCost is for comparing that state with one that was visited before.
	comparisonCost = 5 * time.Nanosecond
)

// checkerSleep is the estimated CPU time between two sleeps.
const checkerSleep = time.Millisecond

// checkerCPU is the sum of the charges, and stateWords the least size of a state in the present check.
var checkerCPU, stateWords atomic.Int64

// CheckerKeys records the size of the history that the lab's linearizability checker is about to
// search. The argument is a slice with the slice of each key's operations. The labrun tool passes it
// the result of the model's Partition.
func CheckerKeys(keys any) {
	all := reflect.ValueOf(keys)
	if all.Kind() != reflect.Slice || all.Type().Elem().Kind() != reflect.Slice || all.Len() == 0 {
		return
	}
	fewest := all.Index(0).Len()
	for i := range all.Len() {
		fewest = min(fewest, all.Index(i).Len())
	}
	stateWords.Store(int64(fewest / 64))
}

// CheckerResult lets the timeout of the lab's linearizability checker expire in a test that runs on a
// virtual clock. That clock does not advance while code computes, so CheckerResult periodically
// sleeps for as long as a fast machine would have computed. The labrun tool passes it the first result
// of the model's Step, which says whether the model allows the operation.
func CheckerResult(isAllowed bool) {
	if !isAllowed {
		chargeChecker(stepCost)
		return
	}
	chargeChecker(stepCost + stateCost + wordCost*time.Duration(stateWords.Load()))
	Step() // the estimate can be so low that the watchdog would stop the test
}

// CheckerComparison is like [CheckerResult], for the time that the linearizability checker spends
// comparing a new state with the states that it has already visited. A single step can need
// thousands of these comparisons. The labrun tool inserts a call before each one.
func CheckerComparison() { chargeChecker(comparisonCost) }

// CheckerTimeout prints that a check has timed out. The labrun tool inserts a call into the checker
// of 2018, whose tests do not report that.
func CheckerTimeout() {
	fmt.Println("info: the linearizability check timed out, so the test accepts the history")
}

// chargeChecker adds to the estimate, and sleeps when it passes a multiple of checkerSleep, unless
// the run is unpaced. The checker has a goroutine for each key, and their sleeps overlap.
func chargeChecker(cost time.Duration) {
	if !virtual {
		return
	}
	ignoreSync()
	total := time.Duration(checkerCPU.Add(int64(cost)))
	observeSync()
	if total%checkerSleep < cost && !unpaced(checkerSleep) {
		time.Sleep(held.add(checkerSleep))
	}
}
