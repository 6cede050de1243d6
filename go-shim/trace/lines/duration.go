package lines

import (
	"fmt"
	"os"
	"sync"
	"time"

	"pontoon.dev/go-shim/lab/clock/protocol"
)

// unitless is above any number of milliseconds that a lab would use without its unit.
const unitless = 10_000

var (
	inVirtualTime = os.Getenv(protocol.TestEnv) != ""
	usedDurations sync.Map
)

// Duration wraps a duration that use describes, such as "raft.go:12 sleeps for". It warns if the
// first value there seems to lack a unit. Later values may be the rest of a longer time. Unlike
// lines, this works in every traced run in virtual time.
func Duration(use string, d time.Duration) time.Duration {
	if !inVirtualTime || d <= 1 { // 1 is a way to say "now"
		return d
	}
	if _, used := usedDurations.LoadOrStore(use, true); !used && d < unitless {
		fmt.Fprintf(os.Stderr, "%s%s less than %v. A duration without a unit is in nanoseconds. If you meant milliseconds, multiply it by time.Millisecond\n", protocol.Note, use, unitless*time.Nanosecond)
	}
	return d
}
