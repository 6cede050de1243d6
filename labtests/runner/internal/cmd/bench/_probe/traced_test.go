package raft

import (
	"os"
	"sort"
	"testing"
	"time"
)

// A record costs less than one run differs from the next. So both kinds of
// servers run in one process, and take turns so often that whatever else the
// machine does hits both.
const probeBlock = 250 // commands

// probeSide is a cluster that takes turns with another one.
type probeSide struct {
	l    *probeLoad
	next int       // number of the next command
	p50  []float64 // ms, of each block
	cpu  []float64 // microseconds per command, of each block
}

func newProbeSide(t *testing.T, sc probeScenario) *probeSide {
	c := newProbeCluster(sc.servers, sc.snapshotEvery)
	c.makeRafts()
	s := &probeSide{l: &probeLoad{probeScenario: sc, c: c, expected: map[int]int{}}}
	s.l.warmUp(t)
	s.l.deadline = time.Now().Add(sc.limit)
	return s
}

// block runs one client for some commands.
func (s *probeSide) block() {
	s.l.latencies = nil
	before, end := probeCPU(), s.next+probeBlock
	s.l.client(func() (int, bool) { s.next++; return s.next - 1, s.next <= end })
	s.next = end
	if done := len(s.l.latencies); done > 0 {
		s.p50 = append(s.p50, probeQuantile(s.l.latencies, 0.5))
		s.cpu = append(s.cpu, (probeCPU()-before).Seconds()*1e6/float64(done))
	}
}

// probeTraced measures servers that record what they do beside others that do
// not, and prints the medians of both and of the blocks' ratios. A change of leader
// spoils a block, which does not move a median.
func probeTraced(t *testing.T, sc probeScenario) {
	on := newProbeSide(t, sc)
	os.Unsetenv("PONTOON_TRACE")
	off := newProbeSide(t, sc)
	for n := 0; n < sc.commands/probeBlock && time.Now().Before(off.l.deadline); n++ {
		if n%2 == 0 {
			on.block()
			off.block()
		} else {
			off.block()
			on.block()
		}
	}
	n := len(on.p50) // the end of the time may have cut one of them short
	if len(off.p50) < n {
		n = len(off.p50)
	}
	if n == 0 {
		t.Fatalf("there was no time for %d commands", probeBlock)
	}
	probeResult{
		"p50_ms": probeMedian(off.p50), "p50_ratio": probeMedianRatio(on.p50[:n], off.p50[:n]),
		"cpu_us_per_op": probeMedian(off.cpu), "cpu_ratio": probeMedianRatio(on.cpu[:n], off.cpu[:n]),
	}.print(t)
	on.l.c.kill()
	off.l.c.kill()
}

func probeMedianRatio(of, to []float64) float64 {
	ratios := make([]float64, len(of))
	for i := range of {
		ratios[i] = of[i] / to[i]
	}
	return probeMedian(ratios)
}

func probeMedian(values []float64) float64 {
	sorted := append([]float64(nil), values...)
	sort.Float64s(sorted)
	return sorted[len(sorted)/2]
}
