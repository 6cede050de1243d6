package clock

import (
	"fmt"
	"os"
	"path"
	"regexp"
	"runtime"
	"time"

	"pontoon.dev/go-shim/trace"
	"pontoon.dev/inject/clock/protocol"
)

// Many bugs need a goroutine that is delayed until the next election, which a stall is too
// short for. Such long delays fall into windows. A window opens at a place that no goroutine has
// passed for a while, which usually means that an election begins. It delays goroutines at some
// of the places, and all of them have resumed when it closes.
const (
	windowLength = 800 * time.Millisecond // above the usual election timeouts
	windowRest   = 5 * time.Second        // the harness waits this long for a leader
	firstWindow  = 2 * time.Second        // the first one may open after a random part of this
	rarelyPassed = 200 * time.Millisecond // above the usual heartbeat intervals
)

// tolerantTests accept a change of leader at any time, and wait seconds for progress. Most
// others expect a leader to stay, so a long delay would fail a correct Raft there.
// Figure8Unreliable delays messages for longer itself, and leaves little time to spare.
var tolerantTests = regexp.MustCompile(`^Test(ManyElections|Figure8|ReliableChurn|UnreliableChurn)\d[A-D]$`)

var longDelays = tolerantTests.MatchString(os.Getenv(protocol.TestEnv))

// window is the state of the long delays. Only the goroutine that has the turn uses it.
var window struct {
	end, next time.Time
	key       uint64          // selects the window's places
	passed    [1024]time.Time // the last visit of each place; places may share a slot
}

// longDelay returns how long a goroutine waits at a place, or 0.
//
//go:norace
func longDelay(place uint32, now time.Time) time.Duration {
	if !longDelays {
		return 0
	}
	last := &window.passed[place%uint32(len(window.passed))]
	rare := now.Sub(*last) >= rarelyPassed
	*last = now
	if window.next.IsZero() {
		window.next = now.Add(upTo(firstWindow))
	}
	if !now.Before(window.end) {
		if !rare || now.Before(window.next) {
			return 0
		}
		window.end, window.key = now.Add(windowLength), patch.draw()
		window.next = window.end.Add(windowRest)
	}
	// The window's key chooses the share of the places. A place delays every visitor or every
	// other one, and for any part of the time left or for most of it.
	placeRate := [...]uint64{2, 2, 4, 8}[window.key%4]
	choice := mix(window.key ^ uint64(place))
	if chosenPoints == nil && !oneIn(placeRate, choice) || oneIn(2, choice>>8) && oneIn(2, patch.draw()) {
		return 0
	}
	left := window.end.Sub(now)
	if oneIn(2, choice>>16) {
		return left/2 + upTo(left-left/2)
	}
	return upTo(left)
}

// recordDelay adds a line to the prints of the trace, for the caller of Point, if d is longer
// than a stall. Without it, a reader could not explain the gap in that goroutine's work.
func recordDelay(d time.Duration) {
	recorder := trace.Default()
	if recorder == nil || d <= maxStall {
		return
	}
	_, file, line, _ := runtime.Caller(2)
	where := fmt.Sprintf("at %s:%d", path.Base(file), line)
	if path.Base(path.Dir(file)) == "clock" {
		where = "before an RPC"
	}
	recorder.Print(fmt.Sprintf("labrun delays a goroutine for up to %v %s\n", d.Round(time.Millisecond), where))
}
