//go:build go1.25

package clock

import (
	"hash/crc32"
	"strings"
	"sync/atomic"
	"time"
)

// On a reliable network an RPC takes no virtual time, so clients that retry immediately
// would stop the clock. These functions start labrpc's Call and give it a duration.

// clientCalls counts the RPCs of clients.
var clientCalls atomic.Int64

// Call delays an RPC in a lab with Raft. raft is the name of the Raft service.
//
// Between servers an RPC takes about as long as in real time. A client's takes longer,
// because twenty clients at full speed produce minutes of work in five virtual seconds. The
// first 3,000 are faster: the lab times 1,000 operations, and a clerk may try three servers.
func Call(method, raft string) {
	service, _, _ := strings.Cut(method, ".")
	Point(crc32.ChecksumIEEE([]byte(method)))
	switch {
	case !virtual:
	case service == "Raft" || service == raft:
		time.Sleep(100*time.Microsecond + lag(2*time.Second, 10*time.Millisecond))
	default:
		clientCall(3000, 20*time.Millisecond)
	}
}

// CallWithoutRaft delays an RPC in a lab with a single server. Its memory tests must serve
// 100,000 clerks in two minutes, so there the first RPCs are the slow ones.
func CallWithoutRaft() {
	if virtual {
		clientCall(15000, 200*time.Microsecond)
	}
}

// clientCall delays the first RPCs by a millisecond each, and the others by later.
func clientCall(first int64, later time.Duration) {
	delay := time.Millisecond
	ignoreSync()
	if clientCalls.Add(1) > first {
		delay = later
	}
	observeSync()
	time.Sleep(delay + lag(time.Second, 100*time.Millisecond))
}

// chargedCPU is the part of estimatedCPU that due includes.
var chargedCPU atomic.Int64

// lag returns how far the virtual clock is behind the CPU time used, beyond an allowance and
// up to a limit. Adding it to RPCs throttles expensive operations, as a real CPU does.
// Clients have the smaller allowance, so they are throttled before Raft is.
func lag(allowance, limit time.Duration) time.Duration {
	now := time.Now().UnixNano()
	ignoreSync()
	if seeded { // otherwise the watchdog sets due
		used := int64(estimatedCPU())
		due.Store(min(max(due.Load()+used-chargedCPU.Swap(used), now), now+int64(maxLag)))
	}
	behind := time.Duration(due.Load() - now)
	observeSync()
	return min(max(behind-allowance, 0), limit)
}

var checkerSteps, checkerCPU atomic.Int64

// CheckerStep starts each step of the linearizability checker. Every few steps it sleeps
// for the CPU time used, so that the checker's timeout expires. The first sleep is limited,
// because it follows the whole test.
func CheckerStep() {
	if seeded {
		if checkerSteps.Add(1)%200 == 0 {
			time.Sleep(time.Millisecond) // about their CPU time
		}
	} else if virtual && checkerSteps.Add(1)%16 == 0 {
		used := cpuTime()
		time.Sleep(min(used-time.Duration(checkerCPU.Swap(int64(used))), 50*time.Millisecond))
	}
}
