package main

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"pontoon.dev/labrun/internal/passes"
)

// clockLab is a checkout with the textbook Raft and the tests of testdata. place returns the
// file and line of a comment in them.
func clockLab(t *testing.T) (l *lab, place func(comment string) string) {
	t.Helper()
	text, err := os.ReadFile(filepath.Join("testdata", "clock_test.go.txt"))
	if err != nil {
		t.Fatal(err)
	}
	const external = "package raft_test\n\nimport (\n\t\"testing\"\n\t\"time\"\n)\n\nfunc TestClockExternal(t *testing.T) { time.Sleep(5 * time.Minute) }\n"
	l = newLab(t, 2023, func(dir string) error {
		textbookRaft(t, 2023, filepath.Join(dir, "src", "raft"))
		return errors.Join(put("clock_test.go", string(text))(dir), put("external_test.go", external)(dir))
	})
	return l, func(comment string) string {
		before, _, _ := strings.Cut(string(text), "// "+comment+"\n")
		return fmt.Sprint("raft/clock_test.go:", strings.Count(before, "\n")+1)
	}
}

func runsByName(t *testing.T, document string) map[string]passes.RunRecord {
	t.Helper()
	runs := map[string]passes.RunRecord{}
	for _, run := range decode(t, []byte(document)).Runs {
		runs[run.Test] = run
	}
	return runs
}

func TestVirtualTimeBehavesLikeRealTime(t *testing.T) {
	l, place := clockLab(t)
	for _, seed := range []string{"1", "off"} {
		code, out, words := l.run(noTools(t), "-impl", "own", "-virtual", "-run", "TestClock", "-json", "-", "-seed", seed)
		if code != 0 || len(runsByName(t, out)) != 7 || !strings.Contains(words, "labrun: the loop at "+place("polls")+" runs without waiting") {
			t.Errorf("seed %s: exit code %d\n%s", seed, code, words)
		}
	}
}

func TestFallbackToRealTime(t *testing.T) {
	l, place := clockLab(t)
	args := []string{"-impl", "own", "-run", "TestWorker|TestStuck", "-json", "-"}
	code, out, words := l.run(noTools(t), args...)
	runs := runsByName(t, out)
	if run := runs["TestWorker"]; run.Verdict != "pass" || run.Fallback == "" || strings.Count(words, "labrun: TestWorker runs in real time: "+run.Fallback+"\n") != 1 {
		t.Errorf("got %+v\n%s", run, words)
	}
	if run := runs["TestStuck"]; code != 1 || run.Fallback != "" || !strings.Contains(run.Reason, "no agreement") || !strings.Contains(words, place("never ends")) {
		t.Errorf("exit code %d, %+v\n%s", code, run, words)
	}
	_, out, words = l.run(noTools(t), append(args, "-virtual")...)
	if run := runsByName(t, out)["TestWorker"]; run.Verdict != "fail" || run.Fallback != "" || !strings.Contains(words, "it cannot run in virtual time (use -real)") {
		t.Errorf("with -virtual: %+v\n%s", run, words)
	}
}
