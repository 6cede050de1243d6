//go:build go1.25

package clock

import "time"

// delayed lets Killed end all delays. Only the goroutine that has the turn uses it.
var delayed struct {
	resume   chan struct{} // closed by Killed; nil until a goroutine waits
	killedAt time.Time     // no delay begins at this instant
}

//go:norace
func mayDelay(now time.Time) bool { return !now.Equal(delayed.killedAt) }

// wait blocks for d, or until a server is killed.
//
//go:norace
func wait(d time.Duration) {
	ignoreSync()
	defer observeSync()
	if delayed.resume == nil {
		delayed.resume = make(chan struct{})
	}
	timer := time.NewTimer(d)
	select {
	case <-timer.C:
	case <-delayed.resume:
		timer.Stop()
	}
}

// Killed is deferred in every method named Kill. It ends all delays, and returns when the other
// goroutines have blocked.
//
// A correct Raft may check that it is alive and then be killed before it sends on applyCh. If
// the server restarts first, the harness takes that message for one of the new server.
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
	if delayed.resume != nil {
		ignoreSync()
		close(delayed.resume)
		observeSync()
		delayed.resume = nil
	}
	time.Sleep(time.Nanosecond) // the clock advances only when all goroutines are blocked
}
