package clock

import (
	"hash/crc32"
	"math/rand/v2"
	"os"
	"strings"
	"sync/atomic"
	"time"

	"pontoon.dev/inject/clock/protocol"
)

// On a reliable network an RPC takes no virtual time, so clients that retry immediately
// would stop the clock. These functions start labrpc's Call and give it a duration.

// rpcTime is about how long an RPC takes in real time.
const rpcTime = 100 * time.Microsecond

// clientCalls counts the RPCs of clients.
var clientCalls atomic.Int64

// Call sleeps on the test's virtual clock to simulate the latency of an RPC in a lab that uses
// Raft. The first argument is the RPC's name, such as "Raft.AppendEntries". If the part before the
// dot is "Raft" or equals the second argument, the RPC is between Raft servers. Otherwise it is
// from a client.
//
// An RPC between servers takes 0.1 ms. The first 3,000 RPCs from clients take 1 ms each, which is
// fast enough for the lab's speed test. Later ones take 20 ms, so that a test that runs for a fixed
// time makes fewer requests and needs less CPU time. All RPCs take longer while the test uses much
// CPU time.
func Call(method, raft string) {
	Point(crc32.ChecksumIEEE([]byte(method)))
	switch {
	case !virtual:
	case isRaftCall(method, raft):
		cpus := &cluster
		if !isTimed && usedCPU() > throttleRaftFrom {
			cpus = &workload
		}
		paceCall(cpus.lag(2*time.Second, 10*time.Millisecond))
	default:
		clientCall(3000, 20*time.Millisecond)
	}
}

func isRaftCall(method, raft string) bool {
	service, _, _ := strings.Cut(method, ".")
	return service == "Raft" || service == raft
}

// CallWithoutRaft sleeps to simulate the latency of an RPC in the lab that has a single key/value
// server. Each RPC normally takes 1 ms. After 15,000 RPCs this drops to 0.2 ms, so that the lab's
// largest tests can serve their 100,000 clients within the two-minute limit.
//
// A random few RPCs take twice as long. Clients that alternate between Put and Get would otherwise
// stay in lockstep, so that no Get meets a Put. A whole further RPC time keeps the client at the
// instants at which the others reach the server, which a fraction would not.
func CallWithoutRaft() {
	if !virtual {
		return
	}
	interleaveHandlers()
	rpcTimes := 1
	if rand.IntN(slowCallOneIn) == 0 {
		rpcTimes = 2
	}
	for range rpcTimes {
		clientCall(15000, 200*time.Microsecond)
	}
}

// slowCallOneIn is how rarely an RPC takes twice as long in the lab without Raft.
const slowCallOneIn = 16

// maxClientLag limits how much longer a client's RPC takes while the test uses much CPU time.
const maxClientLag = 100 * time.Millisecond

// clientCall delays the first RPCs by a millisecond each, and the others by later.
func clientCall(first int64, later time.Duration) {
	delay := time.Millisecond
	ignoreSync()
	if clientCalls.Add(1) > first {
		delay = later
	}
	observeSync()
	cpus := &workload
	if isTimed {
		cpus = &cluster
	}
	lag := cpus.lag(time.Second, maxClientLag)
	if inStorm() {
		lag = maxClientLag
	}
	paceCall(delay - rpcTime + lag)
}

// testerDelay throttles the tester's calls to a simulated process. The clients of the Churn tests
// call Start without a pause while a deposed leader accepts their commands.
func testerDelay() time.Duration {
	lag := workload.lag(time.Second, 10*time.Millisecond)
	if lag == 0 || isTimed || unpaced(0) {
		return 0
	}
	return held.add(lag)
}

// paceCall waits for the duration of an RPC, and for extra unless the run is unpaced.
func paceCall(extra time.Duration) {
	if extra == 0 || unpaced(0) {
		time.Sleep(rpcTime)
	} else {
		time.Sleep(rpcTime + held.add(extra))
	}
}

// capacity is a number of CPUs that work off the process's CPU time in virtual time.
type capacity struct {
	cpus    float64
	charged atomic.Int64 // the part of usedCPU that due includes
	due     atomic.Int64 // when they finish the work so far, in Unix nanoseconds
}

var (
	// cluster has one CPU for each server of the smallest cluster.
	cluster = capacity{cpus: 3}
	// workload limits the clients of a test that does not measure speed. Most such tests run for
	// a fixed time, so fewer operations save CPU time.
	workload = capacity{cpus: 1.0 / 3}
	isTimed  = timedTests.MatchString(os.Getenv(protocol.TestEnv))
)

// throttleRaftFrom is the CPU time after which workload limits Raft too. A server that resends an
// RPC without a pause would otherwise make the test exceed its wall-clock timeout.
const throttleRaftFrom = 5 * time.Second

// maxBacklog limits how much work the virtual clock has to catch up with.
const maxBacklog = 5 * time.Second

// lag returns how far the CPUs are behind the virtual clock, beyond an allowance and up to a
// limit. Adding it to RPCs throttles expensive operations, as a real CPU does. Clients have
// the smaller allowance, so they are throttled before Raft is.
func (c *capacity) lag(allowance, limit time.Duration) time.Duration {
	now := time.Now().UnixNano()
	ignoreSync()
	defer observeSync()
	used := int64(usedCPU())
	work := int64(float64(used-c.charged.Swap(used)) / c.cpus)
	due := min(max(c.due.Load()+work, now), now+int64(maxBacklog))
	c.due.Store(due)
	return min(max(time.Duration(due-now)-allowance, 0), limit)
}
