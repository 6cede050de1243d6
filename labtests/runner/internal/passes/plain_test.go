package passes

import (
	"io"
	"strings"
	"testing"
	"testing/iotest"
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
		view.Fail(&Keeper{Dir: t.TempDir()}, "raft", "labrun test -real")
		got := out.String()
		if !strings.HasPrefix(got, "Test (2A): first ...\n  ... Passed") || !strings.Contains(got, want) || strings.Contains(got, "exit status") {
			t.Errorf("no %q in\n%s", want, got)
		}
	}
}
