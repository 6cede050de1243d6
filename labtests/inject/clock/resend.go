package clock

import "time"

// A leader that resends a rejected request immediately never stops, and each heartbeat starts one
// more such chain. That would take minutes of CPU time for the ten seconds that a test waits. So a
// link carries a burst of such requests, and then resendRate of them in a second. Requests that a
// timer or a command causes are not limited, so the link keeps working.
const (
	resendBurst   = 5000
	resendRate    = 500
	resendPerCall = 20 // added to the burst by each of the test's calls that returns
)

// link is the recent history of one labrpc.ClientEnd.
type link struct {
	end      any
	free     time.Time // when all its resends so far will have been carried at resendRate
	used     time.Time
	returned int64 // calls.returned at that time
}

// links has the most recently used ones. Only the goroutine that has the turn uses these variables.
var (
	links   [64]link
	arrived time.Time // when the latest request between Raft servers was passed to labrpc
)

// CallFrom is [Call] for an RPC on the given labrpc.ClientEnd. It also limits how fast a Raft server
// can resend requests on that link without waiting.
func CallFrom(end any, method, raft string) {
	if seeded && isRaftCall(method, raft) && !unpaced(0) {
		if d := resendDelay(end, time.Now()); d > 0 {
			time.Sleep(held.add(d))
		}
		defer noteArrival()
	}
	Call(method, raft)
}

//go:norace
func noteArrival() { arrived = time.Now() }

// resendDelay returns how long a request waits. On a reliable network a reply arrives at the instant
// of its request, so a request at such an instant is taken for a reaction to a reply.
//
//go:norace
func resendDelay(end any, now time.Time) time.Duration {
	if !inBubble(now) || !now.Equal(arrived) {
		return 0
	}
	l := &links[0]
	for i := range links {
		if links[i].end == end {
			l = &links[i]
			break
		} else if links[i].used.Before(l.used) {
			l = &links[i]
		}
	}
	ignoreSync()
	returned := calls.returned.Load()
	observeSync()
	if l.end != end {
		*l = link{end: end, returned: returned}
	}
	const each = time.Second / resendRate
	l.free = l.free.Add(-time.Duration(min(returned-l.returned, 1)) * resendPerCall * each)
	if l.free.Before(now) {
		l.free = now
	}
	l.free, l.used, l.returned = l.free.Add(each), now, returned
	return l.free.Sub(now) - resendBurst*each
}
