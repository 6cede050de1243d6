package virtual

import (
	"os"
	"path/filepath"
	"testing"
	"time"

	"pontoon.dev/inject/clock/protocol"
)

// stallsAtStart holds Go's only processor for 300 ms after the probe's init,
// so that the probe's goroutine cannot start. Its test ends at the first report.
const stallsAtStart = `package raft

import (
	"bytes"
	"os"
	"syscall"
	"testing"
	"time"
	"unsafe"
)

func init() {
	left := syscall.NsecToTimespec(300e6)
	for err := syscall.EINTR; err == syscall.EINTR; {
		_, _, err = syscall.RawSyscall(syscall.SYS_NANOSLEEP, uintptr(unsafe.Pointer(&left)), uintptr(unsafe.Pointer(&left)), 0)
	}
}

func TestReported(t *testing.T) {
	for range time.Tick(time.Millisecond) {
		if text, err := os.ReadFile(os.Getenv("` + protocol.ProbeEnv + `")); err != nil || len(bytes.TrimSpace(text)) > 0 {
			return
		}
	}
}
`

func TestProbeSeesAStallBeforeItsGoroutineRuns(t *testing.T) {
	j, out := job(t, real, "TestReported")
	j.Env = append(j.Env, "GOMAXPROCS=1")
	if err := os.WriteFile(filepath.Join(j.Dir, "stall_test.go"), []byte(stallsAtStart), 0o666); err != nil {
		t.Fatal(err)
	}
	o := compiled(t, j, out).Once(t.Context(), "TestReported")
	if o.Probe.Late < 300*time.Millisecond-ProbeEvery {
		t.Errorf("got %+v of a stall of 300 ms\n%s", o.Probe, o.Output)
	}
}
