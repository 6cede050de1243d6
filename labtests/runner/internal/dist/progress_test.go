package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestMakeTestListsRunningCommandsAndKeepsTheirClosingLines(t *testing.T) {
	results := t.TempDir()
	failures, output := filepath.Join(results, "test-shim.failed"), filepath.Join(results, "output")
	// The step ends only after it has been listed.
	const step = `until grep -q 'test-shim: bash' "$OUTPUT"; do sleep 0.1; done
printf '?   \ta\t[no test files]\nok  \tb\t0.1s\n'; echo 'error: 1 target failed' >&2; exit 1`
	env := []string{"FAILED_COMMANDS=" + failures, "OUTPUT=" + output, "STEP=" + step}
	script := `.ci/progress 1 "$0" .ci/try nice -n 3 bash -c 'eval "$STEP"' >>"$OUTPUT"`
	if out, err := inRepository(env, "bash", "-c", script, results); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	printed, _ := os.ReadFile(output)
	text := string(printed)
	if !strings.Contains(text, " s:\n  test-shim: bash -c") || !strings.Contains(text, "ok  \tb\t0.1s\nerror: 1 target failed\n") ||
		strings.Contains(text, "no test files") {
		t.Errorf("the output is:\n%s", text)
	}
	if left, _ := filepath.Glob(failures + "*"); len(left) != 1 || left[0] != failures {
		t.Errorf("the files for the summary are %v", left)
	}
	if out, err := inRepository(nil, ".ci/progress", "1", results, "false"); err == nil {
		t.Errorf("a failed make counts as passed: %s", out)
	}
}
