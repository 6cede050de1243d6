package passes

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"pontoon.dev/labrun/internal/virtual"
)

// explainer finds the same cause in every failed run.
type explainer struct{}

func (explainer) Begin(string, int) []string { return nil }

func (explainer) End(run *Run) {
	run.Cause, run.Finding = "Cause: Start is wrong (start-index)", fmt.Sprintf("Start is wrong: details of pass %d", run.Pass)
	run.Explained = []string{run.Cause, "details of " + run.Base()}
}

func TestShortestFailureIsExplainedOnce(t *testing.T) {
	s := newScript(t, func(_ context.Context, test string, n int) virtual.Outcome {
		o := failed(fmt.Sprintf("    config.go:601: one(%d) failed\n", 100+n))
		o.Clock = map[string][]time.Duration{"TestA": {9, 7, 8}, "TestB": {6, 5, 2}}[test][n-1] * time.Second
		return o
	}, "TestA", "TestB")
	s.Count, s.Tracer = 3, explainer{}
	s.Seeds = &Seeds{First: 1, Command: func(test string, seed uint64) string { return fmt.Sprint(test, " ", seed) }}
	Do(context.Background(), s.Job)
	text := s.out.String()
	s.want(t, text,
		`\A--- FAIL: .*, pass 1, seed 1: .*\n    Cause: Start is wrong \(start-index\)\n    labrun: the details follow .*\n--- FAIL: .*\n--- FAIL: `,
		`(?m)^--- FAIL: TestA \(7s .*, pass 2, seed 2: config.go:601: one\(102\) failed$`,
		`(?m)^--- FAIL: TestB \(2s .*, pass 3, seed 3, the shortest of 3 such failures\n.*one\(103\) failed\n    Cause: .*\n    details of TestB-003$`,
		`(?m)^--- FAIL: TestA \(7s .*such failures\n.*\n    Cause: Start is wrong \(start-index\), as explained for TestB above.$`,
		`(?m)^  TestA: 3 times: .*\n    in 3 traces: Cause: Start is wrong \(start-index\)\n    repeat it with: TestA 2$`)
	if n := strings.Count(text, "details of"); n != 1 {
		t.Errorf("%d explanations in\n%s", n, text)
	}
}

func TestBrokenRuleIsInTheLastLine(t *testing.T) {
	for strict, last := range map[bool]string{false: `\nPASS\nok .*s \[but 2 runs broke a rule of Raft; -strict .*\]\n$`, true: `\nFAIL\n$`} {
		s := newScript(t, func(context.Context, string, int) virtual.Outcome { return passed("") }, "TestA")
		s.Count, s.Tracer, s.Strict = 2, finder{"traces"}, strict
		report := Do(context.Background(), s.Job)
		s.want(t, s.out.String(), last)
		if d := report.Document(Document{}); report.Unsuccessful() != strict || d.Passed == strict || d.Violations != 2 || strings.Contains(s.out.String(), "timers") {
			t.Errorf("strict %v: %+v\n%s", strict, d, &s.out)
		}
	}
}

const raced = "==================\nWARNING: DATA RACE\n" +
	"Write at 0x00c0000140 by goroutine 9:\n  6.5840/raft.(*Raft).ticker()\n      /src/raft/raft.go:71 +0x30\n\n" +
	"Previous read at 0x00c0000140 by goroutine 8:\n  6.5840/raft.(*Raft).GetState()\n      /src/raft/raft.go:72 +0xbd\n" +
	"==================\n"

const serverPanic = "panic: runtime error: index out of range [3] with length 3\n\ngoroutine 9 [running]:\n" +
	"pontoon.dev/inject/hook.Test.func1()\n\t/cache/labtests/inject/hook/test.go:31 +0x1\n" +
	"6.5840/raft1.(*Raft).applier(0x1)\n\t/src/raft1/raft.go:353 +0x1\n" +
	"created by 6.5840/raft1.Make in goroutine 1\n\t/src/raft1/raft.go:400 +0x1\n"

func TestBugsAreNotBlamedOnTheMachine(t *testing.T) {
	const goesOn = "Fatal: one(7) failed to reach agreement\n        /src/raft1/test.go:353\n        /src/raft1/raft_test.go:963\n"
	const panicText = "panic: runtime error: index out of range at raft1/raft.go:353"
	for output, want := range map[string]string{
		serverPanic:          panicText,
		serverPanic + goesOn: panicText,
		raced:                "data race: raft/raft.go:71 and raft/raft.go:72",
	} {
		s := newScript(t, func(context.Context, string, int) virtual.Outcome {
			o := failed(output)
			o.Wall, o.CPU, o.Probe = 10*time.Second, time.Second, virtual.Probe{Waited: 5 * time.Second}
			return o
		}, "TestA")
		s.Real, s.GoRoot = true, "/usr/lib/go"
		run := Do(context.Background(), s.Job).Runs[0]
		if run.Blame != "" || run.Failure.Text != want || strings.Contains(s.out.String(), "go:963  ") {
			t.Errorf("blame %q, text %q:\n%s", run.Blame, run.Failure.Text, &s.out)
		}
	}
}

func TestConflictBetweenProcessesIsNamed(t *testing.T) {
	s := newScript(t, func(_ context.Context, test string, _ int) virtual.Outcome {
		if test == "TestA" {
			return passed("")
		}
		return virtual.Outcome{Verdict: virtual.Fail, Output: []byte("2026/01/02 03:04:05 open raft.log: file exists\n")}
	}, "TestA", "TestB")
	Do(context.Background(), s.Job)
	s.want(t, s.out.String(), "labrun runs each test in its own process")
}

func TestGeneral(t *testing.T) {
	for text, want := range map[string]string{
		"config.go:601: one(1234) failed after 3.5 s":                    "config.go:601: one(…) failed after … s",
		"panic: bad address 0xc000123 at raft/raft.go:12":                "panic: bad address … at raft/raft.go:12",
		"data race: raft/raft.go:71 and raft/raft.go:72":                 "data race: raft/raft.go:71 and raft/raft.go:72",
		"the test has not ended after 10m0s of virtual time":             "the test has not ended after …m…s of virtual time",
		"2 different leaders in term 7, servers 0 and 3; 1 then 2 (2A2)": "… different leaders in term …, servers … and …; … then … (…A…)",
	} {
		if got := general(text); got != want {
			t.Errorf("%q: got %q, want %q", text, got, want)
		}
	}
}

func TestLogIsNamedWithItsContents(t *testing.T) {
	report := []string{"Cause: x"}
	for want, c := range map[string]struct {
		report  []string
		omitted int
	}{
		"full log": {nil, 0}, "2 more lines of output": {nil, 2}, "full report": {report, 0}, "full report and 1 more line of output": {report, 1},
	} {
		var text strings.Builder
		if (&Run{Log: "x.log", Report: c.report}).files(&text, false, c.omitted); text.String() != "    labrun: "+want+" in x.log\n" {
			t.Errorf("got %q, want %q", &text, want)
		}
	}
}

func TestExperimentsAreAnnouncedOnce(t *testing.T) {
	s := newScript(t, func(context.Context, string, int) virtual.Outcome { return failed("    config.go:1: why\n") }, "TestA", "TestB")
	const want = "labrun: TestA failed; running experiments before the report\n"
	s.Examine = func(run *Run, announce func()) {
		if run.Test != "TestA" {
			return // it has no experiments
		}
		if announce(); s.err.String() != want || s.out.Len() > 0 {
			t.Errorf("at the start of the experiments, standard error has %q, and standard output %q", &s.err, &s.out)
		}
		announce()
	}
	if Do(t.Context(), s.Job); s.err.String() != want {
		t.Errorf("standard error has %q", &s.err)
	}
}

func TestShortOutputKeepsTheTestsMessage(t *testing.T) {
	var run Run
	run.Failure.Text = "apply error"
	run.Failure.Lines = []string{"Test (2C)", "a print", "another", "a third", "12:00:00 apply error"}
	if got := strings.Join(run.shortOutput(3), "; "); got != "Test (2C); a print; 12:00:00 apply error" {
		t.Error(got)
	}
}

// explainerOf gives the failure of each test the same headline, with its own finding and source lines.
type explainerOf map[string][]string

func (explainerOf) Begin(string, int) []string { return nil }

func (e explainerOf) End(run *Run) {
	run.Cause, run.Finding, run.Places = "Observation: Too many RPCs were sent (many-rpcs)", e[run.Test][0], e[run.Test][1:]
	run.Explained = []string{run.Cause, "details of " + run.Test}
}

func TestOnlyTheSameCauseRefersToAnEarlierExplanation(t *testing.T) {
	retries := []string{"Server 1 sent the same AppendEntries 100 times in 3ms.", "raft.go:10", "raft.go:20"}
	for name, c := range map[string]struct {
		second []string
		isSame bool
	}{
		"other numbers":   {[]string{"Server 2 sent the same AppendEntries 100 times in 7ms.", "raft.go:20"}, true},
		"other lines":     {[]string{retries[0], "raft.go:30"}, false},
		"another finding": {[]string{"The requests in 1s were: 90 of type heartbeat.", "raft.go:20"}, false},
	} {
		s := newScript(t, func(context.Context, string, int) virtual.Outcome { return failed("    config.go:9: too many RPCs\n") }, "TestA", "TestB")
		s.Tracer = explainerOf{"TestA": retries, "TestB": c.second}
		Do(context.Background(), s.Job)
		text := s.out.String()
		if strings.Contains(text, "as explained for") != c.isSame || (strings.Count(text, "details of") == 1) != c.isSame {
			t.Errorf("%s:\n%s", name, text)
		}
	}
}
