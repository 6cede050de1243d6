package virtual

import (
	"encoding/json"
	"fmt"
	"go/types"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"pontoon.dev/labrun/internal/checkout"
)

// bubbleTests use what a plain synctest bubble does not allow.
const bubbleTests = `package raft

import (
	"fmt"
	"os"
	"sync"
	"testing"
	"time"
)

var (
	started = time.Now()
	jobs    = make(chan func())
)

func TestMain(m *testing.M) {
	go func() {
		for job := range jobs {
			job()
		}
	}()
	fmt.Println("setup")
	code := m.Run()
	fmt.Println("teardown")
	os.Exit(code)
}

func TestSubtests(t *testing.T) {
	t.Parallel()
	t.Deadline()
	t.Cleanup(func() { fmt.Println("cleanup") })
	t.Run("sequential", func(t *testing.T) { time.Sleep(time.Minute); fmt.Println(t.Name()) })
	t.Run("parallel", func(t *testing.T) { t.Parallel(); time.Sleep(time.Minute); fmt.Println(t.Name()) })
}

func TestSubtestFails(t *testing.T) {
	t.Run("parallel", func(t *testing.T) { t.Parallel(); t.Fatal("wrong shard") })
}

func TestCleanupFails(t *testing.T) { t.Cleanup(func() { t.Error("leak") }) }

func TestStartsAfterInit(t *testing.T) {
	if since := time.Since(started); since < 0 || since > time.Hour {
		t.Fatal(since)
	}
}

func TestUsesWorker(t *testing.T) {
	begin := time.Now()
	for i := 0; i < 3; i++ {
		jobs <- func() { time.Sleep(10 * time.Millisecond) }
	}
	if took := time.Since(begin); took > time.Second {
		t.Fatal("the clock ran ahead of the worker by ", took)
	}
}

func TestWorkerReplies(t *testing.T) {
	done := make(chan bool)
	jobs <- func() { done <- true }
	<-done
}

func TestFailsThenWorkerReplies(t *testing.T) {
	t.Error("lost a command")
	TestWorkerReplies(t)
}

func TestListens(t *testing.T) {
	r, w, _ := os.Pipe()
	defer w.Close()
	go r.Read(make([]byte, 1))
	time.Sleep(time.Millisecond)
}

func TestFailsThenListens(t *testing.T) {
	t.Error("lost a command")
	TestListens(t)
}

func TestSleepsWithLock(t *testing.T) {
	var mu sync.Mutex
	mu.Lock()
	time.AfterFunc(time.Millisecond, mu.Unlock)
	mu.Lock()
}
`

func TestTestingFeaturesWorkInVirtualTime(t *testing.T) {
	wants := map[string]want{
		"TestSubtests":        {Pass, "pass", true, `^setup\nTestSubtests/sequential\nTestSubtests/parallel\ncleanup\nteardown\n$`, ``},
		"TestSubtestFails":    {Fail, "fail", true, `teardown\n$`, `wrong shard`},
		"TestCleanupFails":    {Fail, "fail", true, ``, `leak`},
		"TestStartsAfterInit": {Pass, "pass", true, ``, ``},
		"TestUsesWorker":      {Pass, "pass", true, ``, ``},
	}
	var tests []string
	for name := range wants {
		tests = append(tests, name)
	}
	j, out := jobOf(t, bubbleTests, bubbled, tests...)
	p := compiled(t, j, out)
	for name, w := range wants {
		o := p.Once(t.Context(), name)
		w.check(t, o)
		if len(o.Notes) > 0 || name == "TestSubtests" && o.Clock != 2*time.Minute {
			t.Errorf("%s took %v, with the warnings %q", name, o.Clock, o.Notes)
		}
	}
}

func TestObstacleIsReportedOnlyBeforeAFailure(t *testing.T) {
	j, out := jobOf(t, bubbleTests, bubbled, "TestWorkerReplies", "TestFailsThenWorkerReplies", "TestListens", "TestFailsThenListens")
	j.Still = time.Second
	p := compiled(t, j, out)
	for name, obstacle := range map[string]string{"WorkerReplies": "from outside bubble", "Listens": "waits for I/O"} {
		if o := p.Once(t.Context(), "Test"+name); o.Verdict != Fail || !strings.Contains(o.Obstacle, obstacle) || !strings.Contains(o.Reason, "use -real") {
			t.Errorf("%s: %s, obstacle %q, reason %q\n%s", name, o.Verdict, o.Obstacle, o.Reason, o.Output)
		}
		want{Pass, "pass", true, `^setup\nteardown\n$`, ``}.check(t, p.InRealTime(time.Hour).Once(t.Context(), "Test"+name))
		if o := p.Once(t.Context(), "TestFailsThen"+name); o.Verdict != Fail || o.Obstacle != "" {
			t.Errorf("%s after a failure: %s, obstacle %q\n%s", name, o.Verdict, o.Obstacle, o.Output)
		}
	}
}

// Only a failure keeps a test from being repeated with processes. A line from t.Log does not.
func TestNeedForProcessesIsReportedOnlyBeforeAFailure(t *testing.T) {
	const text = `package raft

import (
	"testing"

	"` + ClockPackage + `/process"
)

func init() { process.Register("server", func() {}) }

func TestLogs(t *testing.T) { t.Log("starting"); process.Command("other").Start() }

func TestErrors(t *testing.T) { t.Error("lost a command"); process.Command("other").Start() }

func TestFailsSilently(t *testing.T) { t.Fail(); process.Command("other").Start() }
`
	j, out := jobOf(t, text, bubbled, "TestLogs", "TestErrors", "TestFailsSilently")
	p := compiled(t, j, out)
	for _, name := range j.Tests {
		o := p.Once(t.Context(), name)
		if repeated := strings.Contains(o.Obstacle, "starts the program other"); o.Verdict != Fail || repeated != (name == "TestLogs") {
			t.Errorf("%s: %s, obstacle %q\n%s", name, o.Verdict, o.Obstacle, o.Output)
		}
	}
}

// A call into C that gets little CPU time, as on a busy machine, does not wait for I/O.
func TestSlowCallIntoCIsNotAnObstacle(t *testing.T) {
	const source = `package raft

// #include <unistd.h>
// static void slow(void) { for (int i = 0; i < 200; i++) usleep(10000); }
` + `import "C"

func slow() { C.slow() }
`
	j, out := jobOf(t, "package raft\n\nimport \"testing\"\n\nfunc TestCalls(t *testing.T) { slow() }\n", bubbled, "TestCalls")
	j.Still = time.Second
	if err := os.WriteFile(filepath.Join(j.Dir, "raft.go"), []byte(source), 0o666); err != nil {
		t.Fatal(err)
	}
	if o := compiled(t, j, out).Once(t.Context(), "TestCalls"); o.Verdict != Pass {
		t.Errorf("%s, obstacle %q\n%s", o.Verdict, o.Obstacle, o.Output)
	}
}

// The labs' tests of memory use allow 900 kB. On a busy machine their garbage collection stops the
// clock for so long that the watchdog looks at all goroutines.
func TestWatchdogIsNotCountedAsMemoryUse(t *testing.T) {
	const text = `package raft

import (
	"runtime"
	"syscall"
	"testing"
)

func TestMeasures(t *testing.T) {
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	for i := 0; i < 120; i++ {
		syscall.Select(0, nil, nil, nil, &syscall.Timeval{Usec: 10000})
	}
	runtime.ReadMemStats(&after)
	if n := after.TotalAlloc - before.TotalAlloc; n > 200000 {
		t.Fatalf("%d bytes were allocated", n)
	}
}
`
	j, out := jobOf(t, text, bubbled, "TestMeasures")
	j.Still = time.Minute
	if o := compiled(t, j, out).Once(t.Context(), "TestMeasures"); o.Verdict != Pass {
		t.Errorf("%s, obstacle %q\n%s", o.Verdict, o.Obstacle, o.Output)
	}
}

// The virtual clock must not run ahead of a ticker that runs in real time.
func TestTickerFromInitIsAnObstacle(t *testing.T) {
	const text = `package raft

import (
	"testing"
	"time"

	"` + ClockPackage + `"
)

var ticker = time.NewTicker(clock.Ticker(time.Hour))

func TestTicks(t *testing.T) {
	go func() { <-ticker.C }()
	time.Sleep(90 * time.Minute)
	t.Fatal("no tick")
}
`
	j, out := jobOf(t, text, bubbled, "TestTicks")
	j.Still = time.Second
	if o := compiled(t, j, out).Once(t.Context(), "TestTicks"); !strings.Contains(o.Obstacle, "created outside the test") {
		t.Errorf("obstacle %q\n%s", o.Obstacle, o.Output)
	}
}

func TestEntryUsesNoPredeclaredIdentifier(t *testing.T) {
	text := "package raft\n\nimport \"testing\"\n\nfunc TestEmpty(t *testing.T) {}\n"
	for _, name := range types.Universe.Names() {
		text += fmt.Sprintf("func %s() {}\n", name)
	}
	for _, clock := range []bool{bubbled, real} {
		j, out := jobOf(t, text, clock, "TestEmpty")
		want{Pass, "pass", true, `^$`, ``}.check(t, compiled(t, j, out).Once(t.Context(), "TestEmpty"))
	}
}

// Linking to a variable that the runtime does not have is how a newer Go would look.
func TestMissingRuntimeTableIsReported(t *testing.T) {
	root, err := checkout.Find("")
	if err != nil {
		t.Fatal(err)
	}
	file := filepath.Join(root, "labtests", "inject", "clock", "waits.go")
	text, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	for _, table := range []string{"runtime.waitReasonStrings", "runtime.isIdleInSynctest"} {
		j, out := jobOf(t, bubbleTests, bubbled, "TestSleepsWithLock")
		changed, overlay := filepath.Join(j.Work, "waits.go"), filepath.Join(j.Work, "overlay.json")
		replace, _ := json.Marshal(map[string]any{"Replace": map[string]string{file: changed}})
		writeFile(t, changed, strings.Replace(string(text), table, table+"Renamed", 1))
		writeFile(t, overlay, string(replace))
		j.Flags, j.Still = []string{"-overlay=" + overlay}, time.Second
		o := compiled(t, j, out).Once(t.Context(), "TestSleepsWithLock")
		if len(o.Notes) != 1 || !strings.Contains(o.Notes[0], "does not have the tables") || o.Obstacle == "" {
			t.Errorf("without %s: warnings %q, obstacle %q\n%s", table, o.Notes, o.Obstacle, o.Output)
		}
	}
}

func writeFile(t *testing.T, path, text string) {
	t.Helper()
	if err := os.MkdirAll(filepath.Dir(path), 0o777); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(path, []byte(text), 0o666); err != nil {
		t.Fatal(err)
	}
}
