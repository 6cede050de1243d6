package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestMakeTestNamesTheSuitesThatRun(t *testing.T) {
	results := t.TempDir()
	output := filepath.Join(results, "output")
	// The suite ends only after it has been listed.
	const suite = `until grep -q 'running: a suite' "$OUTPUT"; do sleep 0.1; done`
	env := []string{"TEST_RESULTS=" + results, "OUTPUT=" + output, "SUITE=" + suite}
	script := `.ci/progress 1 "$0" .ci/try 'a suite' bash -c 'eval "$SUITE"' >>"$OUTPUT"`
	if out, err := inRepository(env, "bash", "-c", script, results); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	if left, _ := filepath.Glob(filepath.Join(results, "*.running")); len(left) > 0 {
		t.Errorf("%v still count as running", left)
	}
	if out, err := inRepository(nil, ".ci/progress", "1", results, "false"); err == nil {
		t.Errorf("a failed make counts as passed: %s", out)
	}
}

const goTests = "=== RUN   TestA\n    a_test.go:1: chatter\n=== RUN   TestA/sub\n--- PASS: TestA (0.00s)\n    --- PASS: TestA/sub (0.00s)\n"

func TestMakeTestCountsTestsAndShowsOnlyFailures(t *testing.T) {
	const goFlags = "-C dir test -vet=off -race -skip Slow ./... -seeds 5"
	for name, c := range map[string]struct{ flags, output, status, want string }{
		"passed": {goFlags, goTests + "PASS\nok  \tm/a\t0.1s\n", "0", "ok suite 1 test"},
		"go": {goFlags, goTests + "=== RUN   TestB\n    b_test.go:2: wrong\n--- FAIL: TestB (0.00s)\nFAIL\nFAIL\tm/b\t0.1s\n", "1",
			"b_test.go:2: wrong|FAILED suite: TestB repeat:|-C dir test m/b -run '^TestB$' -race -seeds 5"},
		"go crashes": {goFlags, goTests + "=== RUN   TestP\n=== PAUSE TestP\n=== RUN   TestC\npanic: boom\nFAIL\tm/c\t0.1s\n", "1",
			"panic: boom|FAILED suite: TestC repeat:"},
		"go logs much": {goFlags, "=== RUN   TestB\n=== RUN   TestB/fine\nchatter\n=== RUN   TestB/bad\n" + strings.Repeat("log\n", 200) +
			"wrong\n--- FAIL: TestB (0s)\n    --- PASS: TestB/fine (0s)\n    --- FAIL: TestB/bad (0s)\nFAIL\tm/b\t0.1s\n", "1", "wrong|TestB/bad"},
		"cargo crashes": {"--workspace", "error: test failed, to rerun pass `-p ffi --lib`\n\nCaused by:\n  process didn't exit: SIGABRT\n" +
			strings.Repeat("chatter\n", 100), "101", "SIGABRT|repeat: cargo test -p ffi --lib"},
		"two packages": {goFlags, "--- FAIL: TestA (0s)\n--- FAIL: TestB (0s)\nFAIL\tm/a\t0s\n--- FAIL: TestC (0s)\nFAIL\tm/c\t0s\n", "1",
			"FAILED suite: TestA and 1 more repeat:|FAILED suite: TestC repeat:"},
		"go does not build": {goFlags, "a.go:1: undefined: x\nFAIL\tm/a [build failed]\n", "1", "undefined: x|it did not build"},
		"cargo": {"--workspace", "chatter\ntest result: ok. 4 passed; 0 failed\n---- a::b stdout ----\nwrong\n" +
			"test result: FAILED. 1 passed; 1 failed\nerror: test failed, to rerun pass `-p core --test paper`\n", "101",
			"wrong|FAILED suite: a::b repeat: cargo test -p core --test paper a::b|(5 other tests passed)"},
		"labrun": {"test", "chatter\n--- PASS: TestA (1s)\nwrong\n--- FAIL: TestB (1s)\n    labrun: repeat it with: labrun test -seed 7\n", "1",
			"wrong|FAILED suite: TestB repeat: labrun test -seed 7"},
	} {
		results := t.TempDir()
		env := []string{"TEST_RESULTS=" + results, "TEST_VERBOSE=", "PONTOON_COMPLETE_CHECKS=", "OUTPUT=" + c.output, "STATUS=" + c.status}
		script := `.ci/try suite bash -c 'printf %s "$OUTPUT"; exit $STATUS' ` + c.flags + ` && .ci/summary 0 1 "$0"`
		out, err := inRepository(env, "bash", "-c", script, results)
		if hasPassed := err == nil; hasPassed != (c.status == "0") {
			t.Errorf("%s: make test ends with %v", name, err)
		}
		printed := strings.Join(strings.Fields(out), " ")
		for want := range strings.SplitSeq(c.want, "|") {
			if !strings.Contains(printed, want) || strings.Contains(printed, "chatter") {
				t.Errorf("%s: want %q and nothing of the passed tests, in:\n%s", name, want, out)
			}
		}
		if log, _ := os.ReadFile(filepath.Join(results, "log")); !strings.Contains(string(log), c.output) {
			t.Errorf("%s: the log has only %q", name, log)
		}
	}
}
