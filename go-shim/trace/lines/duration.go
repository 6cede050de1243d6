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

// Duration returns d, and prints a warning if d is so short that the student probably forgot a unit
// such as time.Millisecond. The parameter use is the start of the warning and identifies the call
// site, such as "raft.go:12 sleeps for". Only the first value at each call site is checked, because
// later ones may be the remainder of a longer time. Unlike the rest of this package, Duration works
// in every traced run in virtual time, even if source lines are not recorded.
func Duration(use string, d time.Duration) time.Duration {
	if !inVirtualTime || d <= 1 { // 1 is a way to say "now"
		return d
	}
	if _, used := usedDurations.LoadOrStore(use, true); !used && d < unitless {
		fmt.Fprintf(os.Stderr, "%s%s less than %v. A duration without a unit is in nanoseconds. If you meant milliseconds, multiply it by time.Millisecond\n", protocol.Note, use, unitless*time.Nanosecond)
	}
	return d
}
