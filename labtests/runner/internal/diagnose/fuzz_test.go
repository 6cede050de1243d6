package diagnose

import (
	"compress/gzip"
	"io"
	"os"
	"path/filepath"
	"testing"

	"pontoon.dev/labrun/internal/explain"
	"pontoon.dev/labrun/internal/explain/decode"
	"pontoon.dev/labrun/internal/passes"
	"pontoon.dev/labrun/internal/passes/failure"
	"pontoon.dev/labrun/internal/timeline"
	"pontoon.dev/labrun/internal/tracefile"
	"pontoon.dev/labrun/internal/virtual"
)

// startOfTrace returns the first bytes of a recorded trace.
func startOfTrace(f *testing.F, name string) []byte {
	file, err := os.Open("../timeline/recording/testdata/" + name + ".trace.gz")
	if err != nil {
		f.Fatal(err)
	}
	defer file.Close()
	trace, err := gzip.NewReader(file)
	if err != nil {
		f.Fatal(err)
	}
	start, err := io.ReadAll(io.LimitReader(trace, 6000))
	if err != nil {
		f.Fatal(err)
	}
	return start
}

// FuzzExplain explains and draws every trace that the reader accepts. Nothing may panic.
func FuzzExplain(f *testing.F) {
	for _, name := range []string{"planted", "clients", "snapshots", "elections"} {
		f.Add(startOfTrace(f, name))
	}
	path := filepath.Join(f.TempDir(), "a.trace")
	f.Fuzz(func(t *testing.T, content []byte) {
		if err := os.WriteFile(path, content, 0o600); err != nil {
			t.Fatal(err)
		}
		run, err := tracefile.Read(path)
		if err != nil {
			return
		}
		found := explain.Of(run)
		explain.WriteView(io.Discard, run, found, explain.View{})
		timeline.Write(io.Discard, run, found, "title") // it rejects a trace with nothing to draw
	})
}

// FuzzOutput passes a test's output to its parsers. None may panic.
func FuzzOutput(f *testing.F) {
	f.Add([]byte("Test (2A): x ...\n  ... Passed --   3.1  3   60   16000    0\n--- FAIL: TestA (1.0s)\n    config.go:12: one(1) failed\nFAIL\n"))
	f.Add([]byte("panic: runtime error: index out of range [3] with length 2\n\ngoroutine 7 [running]:\n6.5840/raft.(*Raft).A(0x1)\n" +
		"\t/a/raft.go:12 +0x1\ncreated by 6.5840/raft.Make in goroutine 6\n\t/a/raft.go:3 +0x2\n\n" +
		"goroutine 8 [sync.Mutex.Lock, 2 minutes]:\nsync.(*Mutex).Lock(...)\n\t/go/src/sync/mutex.go:1\n"))
	f.Add([]byte("==================\nWARNING: DATA RACE\nWrite at 0x00c0 by goroutine 7:\n  a.b()\n      /a/raft.go:1 +0x1\n\n" +
		"Previous read at 0x00c0 by goroutine 8:\n  a.c()\n      /a/raft.go:2 +0x1\n\n" +
		"Goroutine 7 (running) created at:\n  a.d()\n      /a/raft.go:3 +0x1\n==================\n"))
	f.Add([]byte("2024/01/01 00:00:00 apply error: commit index=2 server=1 5 != server=0 6\nexit status 1\n" +
		"fatal error: all goroutines are asleep - deadlock!\n"))
	f.Fuzz(func(t *testing.T, output []byte) {
		decode.ParseOutput(string(output))
		passes.ParseFigures(output)
		failure.Fold(&virtual.Outcome{Verdict: virtual.Fail, Output: output}, "/go")
	})
}
