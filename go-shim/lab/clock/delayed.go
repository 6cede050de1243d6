//go:build go1.25

package clock

import (
	"sync"
	"time"
)

// delayed lets Killed end all delays. Only the goroutine that has the turn uses it.
var delayed struct {
	// resume is made when the test starts, and closed and replaced by Killed. The race detector
	// takes both make and close for writes, so killers orders them.
	resume   chan struct{}
	killers  sync.Mutex
	killedAt time.Time // no delay begins at this instant
}

//go:norace
func mayDelay(now time.Time) bool { return !now.Equal(delayed.killedAt) }

// wait blocks for d, or until a server is killed.
//
//go:norace
func wait(d time.Duration) {
	timer := time.NewTimer(d) // uses a sync.Once, which the race detector must see
	defer timer.Stop()
	ignoreSync()
	defer observeSync()
	select {
	case <-timer.C:
	case <-delayed.resume:
	}
}

// Killed wakes the goroutines that the labrun tool has delayed to vary the schedule (see [Point]),
// and returns when all other goroutines have blocked. labrun defers a call of it in every method
// named Kill.
//
// Without this, a delay could fail a correct Raft. A goroutine could check that its server is
// alive, be delayed until after the server's restart, and then send on applyCh. The harness would
// attribute that message to the restarted server.
//
//go:norace
func Killed() {
	if !seeded {
		return
	}
	now := time.Now()
	if !inBubble(now) {
		return
	}
	delayed.killedAt = now
	delayed.killers.Lock()
	close(delayed.resume)
	delayed.resume = make(chan struct{})
	delayed.killers.Unlock()
	time.Sleep(time.Nanosecond) // the clock advances only when all goroutines are blocked
}
