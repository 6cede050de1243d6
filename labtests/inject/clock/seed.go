package clock

import (
	"time"
	_ "unsafe" // for go:linkname
)

// patch is the interface of labrun's runtime patch, which declares the same struct. In an
// unpatched runtime the linker leaves it zero.
//
//go:linkname patch runtime.replayHooks
var patch struct {
	// state returns the hash of the seed and the test's name, the time of package
	// initialization, and an estimate of the CPU time used. start is 0 without a seed.
	state  func() (key uint64, start, work int64)
	draw   func() uint64 // the scheduler's next random number
	yield  func()        // lets any runnable goroutine go next
	freeze func()        // keeps the other goroutines of the bubble from running again
	turn   func() uint64 // the ID of the one goroutine of the bubble that may run
	output func([]byte) []byte
}

// seeded is true if a seed controls this run. Nothing in the bubble may then depend on the
// wall clock or on CPU time.
var seeded, seedKey, seedStart = readSeed()

func readSeed() (seeded bool, key uint64, start time.Time) {
	if !virtual || patch.state == nil {
		return false, 0, time.Time{}
	}
	key, nanos, _ := patch.state()
	return nanos != 0, key, time.Unix(0, nanos)
}

// estimatedCPU replaces cpuTime in a seeded run.
func estimatedCPU() time.Duration {
	_, _, work := patch.state()
	return time.Duration(work)
}
