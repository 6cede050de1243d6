package kvraft

import (
	"os"
	"strconv"
	"strings"
	"testing"
	"time"
)

// TestPontoonProbe is the lab's test of speed, with figures: one client appends
// to one key, one operation after the other.
func TestPontoonProbe(t *testing.T) {
	number := func(name string) int {
		n, err := strconv.Atoi(os.Getenv("PROBE_" + name))
		if err != nil {
			t.Fatalf("PROBE_%s is %q; it must be a number", name, os.Getenv("PROBE_"+name))
		}
		return n
	}
	state := number("SNAPSHOT") // bytes of Raft state at which snapshots are taken
	if state == 0 {
		state = -1 // never
	}
	cfg := make_config(t, number("SERVERS"), false, state)
	defer cfg.cleanup()
	clerk := cfg.makeClient(cfg.All())
	clerk.Get("x") // so that the first election does not count

	commands, limit := number("COMMANDS"), time.Duration(number("LIMIT_MS"))*time.Millisecond
	var want strings.Builder
	var latencies []time.Duration
	before := takeProbeSample(int64(cfg.net.GetTotalCount()))
	for last := before.at; len(latencies) < commands && last.Sub(before.at) < limit; {
		value := "x 0 " + strconv.Itoa(len(latencies)) + " y"
		clerk.Append("x", value)
		now := time.Now()
		latencies = append(latencies, now.Sub(last))
		want.WriteString(value)
		last = now
	}
	r := probeResult{"timed_out": len(latencies) < commands}
	r.measured(before, takeProbeSample(int64(cfg.net.GetTotalCount())), len(latencies), latencies)
	if got := clerk.Get("x"); got != want.String() {
		r.fault("the value has %d bytes and is not the %d that were appended", len(got), want.Len())
	}
	// A follower stores the last commands before it learns of their commit, and takes its snapshot only then.
	for began := time.Now(); state > 0 && cfg.LogSize() >= state && time.Since(began) < time.Second; {
		time.Sleep(time.Millisecond)
	}
	r["state_bytes"] = cfg.LogSize()
	r.print(t)
}
