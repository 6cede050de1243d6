package clock

import (
	"bytes"
	"fmt"
	"os"
	"runtime"
	"sync"
	"time"

	"pontoon.dev/inject/clock/process"
	"pontoon.dev/inject/clock/protocol"
)

// lockRoom is not on the heap, which some tests measure.
var lockRoom [stackRoom]byte

// lockWatch periodically samples which goroutines wait for a lock. It runs inside the bubble.
type lockWatch struct {
	mu      sync.Mutex
	since   map[string]time.Time // by goroutine.place
	waiting string               // all waiting goroutines, if one has waited for a lock for long
}

func (l *lockWatch) sample() {
	var all []goroutine
	if dump := lockRoom[:runtime.Stack(lockRoom[:], true)]; bytes.Contains(dump, []byte("[sync.Mutex")) || bytes.Contains(dump, []byte("[sync.RWMutex")) {
		all = parseStacks(dump)
	}
	since, now, longest := map[string]time.Time{}, time.Now(), time.Duration(0)
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, g := range all {
		if !g.inBubble || !g.waitsForLock() || process.Stopped(g.id) {
			continue
		}
		begin, seen := l.since[g.place()]
		if !seen {
			begin = now
		}
		since[g.place()] = begin
		longest = max(longest, now.Sub(begin))
	}
	l.since, l.waiting = since, ""
	pause := 3 * time.Second // a sample costs as much CPU time as a second of Raft
	switch {
	case longest > time.Second:
		pause = max(pause, 2*longest) // goroutines pile up behind such a lock, so each sample costs more
		l.waiting = stacksOf(all, func(g goroutine) bool { return !g.stopsClock() && !process.Stopped(g.id) })
	case len(since) > 0:
		pause = 370 * time.Millisecond // not a divisor of a typical Raft's sleep
	}
	time.AfterFunc(pause, l.sample)
}

// print shows the last sample if it found a long wait.
func (l *lockWatch) print() {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.waiting != "" {
		fmt.Fprint(os.Stderr, protocol.Locked+"\n\n", l.waiting)
	}
}
