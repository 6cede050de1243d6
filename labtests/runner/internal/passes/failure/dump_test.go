package failure

import (
	"strings"
	"testing"

	"pontoon.dev/inject/clock/protocol"
	"pontoon.dev/labrun/internal/virtual"
)

func TestDumpLeavesOutWaitingGoroutinesOfKilledServers(t *testing.T) {
	const applier = " [sync.Cond.Wait]:\n6.5840/raft1.(*Raft).applier(0x1)\n\t/src/raft1/raft.go:54 +0x2\n\n"
	const output = "panic: the test has not ended\n\t" + protocol.Killed + " 8 19\n\ngoroutine 1 [running]:\n\n" +
		"goroutine 8" + applier + "goroutine 9" + applier + "goroutine 19" + applier
	lines := parseDump(strings.Split(output, "\n"), "").lines(true)
	if len(lines) != 2 || !strings.Contains(lines[1], "1 goroutine: sync.Cond.Wait") {
		t.Errorf("got %q", lines)
	}
}

func TestHarnessGoroutinesAreListedLast(t *testing.T) {
	var all []goroutine
	for _, place := range []string{"demux/demux.go:40", "demux/demux.go:40", "tester1/group.go:9", "tester1/group.go:9", "raft1/server.go:7", "raft1/server.go:7", "raft1/raft.go:5"} {
		all = append(all, goroutine{state: "sleep", frames: []Frame{{"f", place}}})
	}
	if lines := groups(all); !strings.Contains(lines[0], "raft1/raft.go:5") {
		t.Errorf("got %q", lines)
	}
}

func TestDumpLeavesOutKilledServers(t *testing.T) {
	const ticker = "6.5840/raft1.(*Raft).ticker(0x1)\n\t/src/raft1/raft.go:400 +0x2\n\n"
	const output = "panic: the test has not ended after 10m0s of virtual time\n\ngoroutine 1 [running]:\n\n" +
		"goroutine 8 [sleep]:\n" + ticker + "goroutine 9 [select (no cases)]:\n" + parked + ")\n\t/process/kill.go:67 +0x2\n" + ticker
	lines := Fold(&virtual.Outcome{Verdict: virtual.Fail, Output: []byte(output)}, "").Lines
	if len(lines) != 2 || !strings.Contains(lines[1], "1 goroutine: sleep at raft1/raft.go:400") {
		t.Errorf("%q", lines)
	}
}

func TestDumpNamesTheCallerOfALockingMethod(t *testing.T) {
	const output = "SIGQUIT: quit\n\ngoroutine 1 [running]:\n\ngoroutine 8 [sync.Mutex.Lock]:\n" +
		"6.5840/raft.(*Raft).GetState(0x1)\n\t/src/raft/raft.go:289 +0x2\n6.5840/raft.(*Raft).Start(0x1)\n\t/src/raft/raft.go:311 +0x2\n"
	lines := Fold(&virtual.Outcome{Verdict: virtual.Fail, Late: true, Output: []byte(output)}, "").Lines
	if !strings.Contains(strings.Join(lines, "\n"), "(*Raft).GetState, called from raft/raft.go:311  (*Raft).Start") {
		t.Errorf("%q", lines)
	}
}
