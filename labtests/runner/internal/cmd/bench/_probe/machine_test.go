package raft

// What a probe prints, and what it asks the machine. The probe of the key/value
// service has this file too.

import (
	"encoding/json"
	"fmt"
	"io/ioutil"
	"math"
	"os"
	"runtime"
	"sort"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"
)

// probeResult is the line of JSON that the driver reads: figures by name,
// timed_out, faults, and prefixes.
type probeResult map[string]interface{}

func (r probeResult) fault(format string, args ...interface{}) {
	r["faults"] = append(r.faults(), fmt.Sprintf(format, args...))
}

func (r probeResult) faults() []string {
	faults, _ := r["faults"].([]string)
	return faults
}

// print writes the line, and fails the test if there are faults. The line has its own file, because a Raft may print anything.
func (r probeResult) print(t *testing.T) {
	line, err := json.Marshal(r)
	if err != nil {
		t.Fatal(err)
	}
	if err := ioutil.WriteFile(os.Getenv("PROBE_RESULT"), line, 0666); err != nil {
		t.Fatal(err)
	}
	for _, fault := range r.faults() {
		t.Error(fault)
	}
}

// probeSample is what the counters say at one moment.
type probeSample struct {
	at      time.Time
	cpu     time.Duration // of this process
	machine float64       // busy seconds of all processors since boot; -1: unknown
	rpcs    int64
}

func takeProbeSample(rpcs int64) probeSample {
	return probeSample{at: time.Now(), cpu: probeCPU(), machine: probeMachineBusy(), rpcs: rpcs}
}

// measured notes what was done between two samples: so many operations, and the
// latencies of those that a client waited for.
func (r probeResult) measured(before, after probeSample, ops int, latencies []time.Duration) {
	wall, cpu := after.at.Sub(before.at), after.cpu-before.cpu
	rpcs := float64(after.rpcs - before.rpcs)
	r["cpu_ms_per_10s"], r["rpcs_per_10s"] = cpu.Seconds()*1e4/wall.Seconds(), rpcs*10/wall.Seconds()
	r["max_rss_mb"] = probeMaxRSS()
	if before.machine >= 0 {
		// The kernel counts in hundredths of a second, which is coarse for a short run.
		others := (after.machine - before.machine - cpu.Seconds()) / (wall.Seconds() * float64(runtime.NumCPU()))
		r["others"] = math.Min(math.Max(others, 0), 1)
	}
	r["ops"] = ops
	if ops > 0 {
		n := float64(ops)
		r["ops_per_s"], r["cpu_us_per_op"], r["rpcs_per_op"] = n/wall.Seconds(), cpu.Seconds()*1e6/n, rpcs/n
	}
	if len(latencies) > 0 {
		r["p50_ms"], r["p99_ms"] = probeQuantile(latencies, 0.5), probeQuantile(latencies, 0.99)
	}
}

// probeQuantile returns the latency in ms that so large a share does not exceed.
func probeQuantile(latencies []time.Duration, share float64) float64 {
	sort.Slice(latencies, func(i, j int) bool { return latencies[i] < latencies[j] })
	return latencies[int(share*float64(len(latencies)-1))].Seconds() * 1e3
}

// probeCPU returns the processor time of this process.
func probeCPU() time.Duration {
	var u syscall.Rusage
	if err := syscall.Getrusage(syscall.RUSAGE_SELF, &u); err != nil {
		panic(err)
	}
	return time.Duration(u.Utime.Nano() + u.Stime.Nano())
}

// probeStatus returns a number that Linux tells of this process; -1: unknown.
func probeStatus(name string) float64 {
	status, _ := ioutil.ReadFile("/proc/self/status")
	for _, line := range strings.Split(string(status), "\n") {
		if fields := strings.Fields(line); len(fields) > 1 && fields[0] == name {
			n, _ := strconv.ParseFloat(fields[1], 64)
			return n
		}
	}
	return -1
}

// probeMachineBusy returns the busy seconds of all processors since boot.
func probeMachineBusy() float64 {
	stat, err := ioutil.ReadFile("/proc/stat")
	if err != nil {
		return -1
	}
	busy := 0.0
	for i, field := range strings.Fields(strings.SplitN(string(stat), "\n", 2)[0]) {
		switch i { // cpu user nice system idle iowait irq softirq steal guest guest_nice
		case 1, 2, 3, 6, 7, 8:
			ticks, _ := strconv.ParseFloat(field, 64)
			busy += ticks / 100
		}
	}
	return busy
}

// probeMaxRSS returns the largest resident size so far in MB. getrusage's is no
// smaller than that of the process that started this one.
func probeMaxRSS() float64 {
	if kib := probeStatus("VmHWM:"); kib >= 0 {
		return kib * 1024 / 1e6
	}
	var u syscall.Rusage
	if err := syscall.Getrusage(syscall.RUSAGE_SELF, &u); err != nil {
		panic(err)
	}
	return float64(u.Maxrss) / 1e6 // no Linux: in bytes
}
