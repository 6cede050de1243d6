package passes

import (
	"context"
	"errors"
	"io"
	"strings"
	"testing"
	"testing/iotest"
	"testing/synctest"
	"time"

	"pontoon.dev/labrun/internal/virtual"
)

func TestPlainViewShowsEachKindOfFailure(t *testing.T) {
	const passed = "Test (2A): first ...\nnoise\n  ... Passed --   3.0  3   38    1028    0\nTest (2A): second ...\nnoise\n"
	const stack = "\n\ngoroutine 7 [running]:\nlab/raft.(*Raft).apply(0x1)\n\t/lab/raft/raft.go:80 +0x1d\n"
	const end = "exit status 2\nFAIL\tlab/raft\t3.1s\n"
	for output, want := range map[string]string{
		"no newline--- FAIL: TestB (1.00s)\n    config.go:9: no leader\nFAIL\n": "...\n--- FAIL: TestB (1.00s)\n    config.go:9: no leader\n",
		"Fatal: no leader\n\t/lab/raft_test.go:5\n--- FAIL: TestB (1.00s)\n":    "raft_test.go:5: no leader\n",
		"panic: index out of range" + stack:                                     "raft.go:80",
		"--- FAIL: TestB (1.00s)\npanic: index out of range" + stack:            "panic: index out of range",
		"fatal error: concurrent map writes" + stack:                            "concurrent map writes",
		"2026/01/01 10:00:00 apply error: out of order\n":                       "apply error: out of order",
		"panic: test timed out after 10m0s\n\trunning tests:\n\t\tTestB (4s)\n": "timed out after 10m0s, in TestB (4s)",
	} {
		var out strings.Builder
		view := &PlainView{Out: &out, GoRoot: "/goroot"}
		if _, err := io.Copy(view, iotest.OneByteReader(strings.NewReader(passed+output+end))); err != nil {
			t.Fatal(err)
		}
		view.Fail(nil, &Keeper{Dir: t.TempDir()}, "raft", "labrun test -real")
		got := out.String()
		if !strings.HasPrefix(got, "Test (2A): first ...\n  ... Passed") || !strings.Contains(got, want) || strings.Contains(got, "exit status") {
			t.Errorf("no %q in\n%s", want, got)
		}
	}
}

const deadlock = `

goroutine 0 gp=0x8 m=0 mp=0x9 [idle]:
runtime.futex(0x1)
	/goroot/src/runtime/sys_linux_amd64.s:557 +0x21 fp=0x7 sp=0x7 pc=0x4

goroutine 9 gp=0xc0 m=nil [sync.Mutex.Lock, 2 minutes]:
sync.(*Mutex).Lock(...)
	/goroot/src/sync/mutex.go:46
lab/raft.Make(0x1)
	/lab/raft/raft.go:80 +0x1d fp=0xc0 sp=0xc0 pc=0x5
lab/raft.TestB(0xc0)
	/lab/raft/test_test.go:60 +0x1d fp=0xc0 sp=0xc0 pc=0x5
testing.tRunner(0xc0, 0x7)
	/goroot/src/testing/testing.go:1934 +0xea fp=0xc0 sp=0xc0 pc=0x5
`

func TestEachEndOfAHangNamesTheTestAndTheBlockedLine(t *testing.T) {
	for output, err := range map[string]error{
		"panic: test timed out after 10m0s\n\trunning tests:\n\t\tTestB (9m56s)" + deadlock: nil,
		"SIGQUIT: quit\nPC=0x4 m=0 sigcode=0" + deadlock + killedMark + " (11m0s).\n":       nil,
		"SIGQUIT: quit\nPC=0x4 m=0 sigcode=0" + deadlock:                                    ErrHung,
	} {
		var out strings.Builder
		view := &PlainView{Out: &out, GoRoot: "/goroot"}
		_, _ = io.WriteString(view, "Test (2A): second ...\nnoise\n"+output+"FAIL\tlab/raft\t600.1s\n")
		view.Fail(err, &Keeper{Dir: t.TempDir()}, "raft", "labrun test -real")
		for _, want := range []string{"--- FAIL: go test ", ", in TestB", "1 goroutine: sync.Mutex.Lock at raft/raft.go:80  Make\n"} {
			if !strings.Contains(out.String(), want) {
				t.Errorf("no %q in\n%s", want, &out)
			}
		}
	}
}

func TestOnlyTheLabsLinesPostponeTheWatchdog(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		view := &PlainView{Out: io.Discard}
		ctx, stop := view.Watch(t.Context(), time.Minute)
		defer stop()
		time.Sleep(time.Minute) // go compiles
		for _, line := range []string{"Test (2A): first ...\n", "  ... Passed\n", "--- FAIL: TestB (1.00s)\n", "a debug line\n"} {
			time.Sleep(59 * time.Second)
			_, _ = io.WriteString(view, line)
		}
		began := time.Now()
		<-ctx.Done()
		if left := time.Since(began); left != time.Second || !errors.Is(context.Cause(ctx), ErrHung) {
			t.Errorf("ended with %v, %v after the last line", context.Cause(ctx), left)
		}
	})
}

func TestPatienceAllowsForLongAndSilentTests(t *testing.T) {
	const title = "Test (2A): first ...\n"
	for want, tests := range map[time.Duration]map[string]virtual.Outcome{
		150 * time.Second: {"TestA": {Output: []byte(title), Clock: 50 * time.Second}, "TestB": {Output: []byte(title), Clock: 50 * time.Second}},
		430 * time.Second: {"TestA": {Output: []byte(title), Clock: 200 * time.Second}, "TestB": {Output: []byte(title)}},
		310 * time.Second: {"TestA": {Clock: 70 * time.Second}, "TestB": {Output: []byte("noise\n"), Wall: 70 * time.Second}},
	} {
		s := newScript(t, func(_ context.Context, test string, _ int) virtual.Outcome {
			o := tests[test]
			o.Verdict, o.Ended = virtual.Pass, true
			return o
		}, "TestA", "TestB")
		s.Count = 2
		if got := Do(t.Context(), s.Job).Patience(); got != want {
			t.Errorf("got %v, want %v", got, want)
		}
	}
}

func TestWatchdogDoesNotCountTheTimeInWhichLabrunIsSuspended(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithTimeout(t.Context(), time.Hour+30*time.Second)
		defer cancel()
		suspension := time.Hour
		lateOnce := func(step time.Duration) <-chan time.Time {
			step, suspension = step+suspension, 0
			return time.After(step)
		}
		if (watchdog{ended: ctx.Done()}).expires(time.Minute, lateOnce) {
			t.Error("the watchdog has expired")
		}
	})
}
