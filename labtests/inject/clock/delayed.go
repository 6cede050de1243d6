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

// Killed ends the artificial delays that [Point] has imposed on goroutines, and lets those
// goroutines run until they block. The labrun tool inserts "defer Killed()" into every method named
// Kill, so that no delay lasts beyond the killing of a server.
//
// Such a delay could make a correct Raft fail. For example, a goroutine sees that its server is
// alive, and is then delayed while the test kills and restarts the server. When it finally sends on
// applyCh, the test blames the restarted server for the stale message.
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
