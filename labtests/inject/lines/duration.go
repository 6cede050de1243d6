package lines

import (
	"fmt"
	"os"
	"sync"
	"time"

	"pontoon.dev/inject/clock/protocol"
)

// unitless is above any number of milliseconds that a lab would use without its unit.
const unitless = 10_000

var (
	inVirtualTime = os.Getenv(protocol.TestEnv) != ""
	usedDurations sync.Map
)

// Duration returns d unchanged, and prints a warning if d is so short that the student probably
// forgot a unit such as time.Millisecond. The first argument identifies the call site and begins
// the warning, as in "raft.go:12 sleeps for".
//
// Only the first duration at each call site is checked, because a loop that sleeps until a deadline
// may rightly pass a tiny one later. The check is active whenever labrun runs a test on its
// simulated clock, even if source lines are not being recorded.
func Duration(use string, d time.Duration) time.Duration {
	if !inVirtualTime || d <= 1 { // 1 is a way to say "now"
		return d
	}
	if _, used := usedDurations.LoadOrStore(use, true); !used && d < unitless {
		fmt.Fprintf(os.Stderr, "%s%s less than %v. A duration without a unit is in nanoseconds. If you meant milliseconds, multiply it by time.Millisecond\n", protocol.Note, use, unitless*time.Nanosecond)
	}
	return d
}
