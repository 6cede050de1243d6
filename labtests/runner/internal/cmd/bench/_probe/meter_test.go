package raft

import (
	"runtime"
	"sync/atomic"
	"time"
)

// judge compares what the servers have applied. Any difference is a fault, and
// so is a command that is not where it must be, or is there twice.
func (r probeResult) judge(l *probeLoad) {
	agreed := map[int]int{} // command by index
	for i, s := range l.c.servers {
		s.mu.Lock()
		for _, fault := range s.faults {
			r.fault("server %d: %s", i, fault)
		}
		differing := 0
		for index, id := range s.ids {
			if id == probeUnknown {
				continue
			}
			if other, ok := agreed[index]; ok && other != id {
				differing++
			}
			agreed[index] = id
		}
		s.mu.Unlock()
		if differing > 0 {
			r.fault("server %d applied another command than those before it at %d indexes", i, differing)
		}
	}

	misplaced, twice := 0, 0
	for id, index := range l.expected {
		if got, ok := agreed[index]; ok && got != id {
			misplaced++
		}
	}
	seen := map[int]bool{}
	for _, id := range agreed {
		if seen[id] && id != probeNoOp {
			twice++
		}
		seen[id] = true
	}
	if misplaced > 0 {
		r.fault("%d commands are not at the index where they must be", misplaced)
	}
	if twice > 0 && atomic.LoadInt32(&l.repeated) == 0 {
		r.fault("%d commands were applied twice", twice)
	}
}

// rest notes what each server adds to the process while it has nothing to do. The
// fewest goroutines of several looks are those that stay: heartbeats come and go.
func (r probeResult) rest(servers int, threads, goroutines float64) {
	time.Sleep(300 * time.Millisecond)
	fewest := runtime.NumGoroutine()
	for i := 0; i < 20; i++ {
		time.Sleep(7 * time.Millisecond)
		if n := runtime.NumGoroutine(); n < fewest {
			fewest = n
		}
	}
	n := float64(servers)
	r["goroutines"] = (float64(fewest)-goroutines)/n - 1 // the probe's own service
	r["threads"] = (probeStatus("Threads:") - threads) / n
}

// appliedEverywhere returns the number of commands of the load that some server
// has applied at an index that every server has passed.
func (l *probeLoad) appliedEverywhere() int {
	lowest := 1 << 60
	seen := map[int]bool{}
	for _, s := range l.c.servers {
		s.mu.Lock()
		if len(s.ids) < lowest {
			lowest = len(s.ids)
		}
		s.mu.Unlock()
	}
	for _, s := range l.c.servers {
		s.mu.Lock()
		for _, id := range s.ids[:lowest] {
			if id >= 0 && id < probeWarmUp {
				seen[id] = true
			}
		}
		s.mu.Unlock()
	}
	return len(seen)
}

// probeMilestone is the moment at which a number of commands had been applied.
type probeMilestone struct {
	ops  int
	at   time.Time
	rpcs int64
}

// reached notes a milestone if ops is a round number: 1 to 9, 10 to 90, 100 to 900 and so on.
// One goroutine calls it, for each command in order.
func (l *probeLoad) reached(ops int) {
	digit := ops
	for digit%10 == 0 {
		digit /= 10
	}
	if digit < 10 {
		l.milestones = append(l.milestones, probeMilestone{ops, time.Now(), l.c.net.rpcs()})
	}
}

// prefixes returns the results up to each milestone. With them, a run that times out can be compared
// with an equally long part of another.
func (l *probeLoad) prefixes(before probeSample, latencies []time.Duration) map[int]map[string]float64 {
	all := map[int]map[string]float64{}
	for _, m := range l.milestones {
		all[m.ops] = map[string]float64{
			"ops_per_s":   float64(m.ops) / m.at.Sub(before.at).Seconds(),
			"rpcs_per_op": float64(m.rpcs-before.rpcs) / float64(m.ops),
			"p50_ms":      probeQuantile(latencies[:m.ops], 0.5), // this sorts the prefix, which stays a part of the next
		}
	}
	return all
}

// probeSlow is the latency from which the heartbeats may be the cause. The lab allows no interval below 34 ms.
const probeSlow = 15 * time.Millisecond

// heartbeat notes the time between the RPCs that a follower of an idle leader receives.
func (r probeResult) heartbeat(c *probeCluster) {
	const intervals = 3
	follower := 0
	if leader, _ := c.currentLeader(); leader == c.servers[0] {
		follower = 1
	}
	time.Sleep(probeSlow) // the leader may still announce its last commit
	var times []float64
	count := c.net.received(follower)
	for begin := time.Now(); len(times) <= intervals && time.Since(begin) < time.Second; time.Sleep(time.Millisecond) {
		if now := c.net.received(follower); now > count {
			count = now
			times = append(times, time.Since(begin).Seconds()*1e3)
		}
	}
	var gaps []float64
	for i := 1; i < len(times); i++ {
		gaps = append(gaps, times[i]-times[i-1])
	}
	if gaps != nil {
		r["heartbeat_ms"] = probeMedian(gaps)
	}
}
