package main

import (
	"bytes"
	"encoding/json"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	"pontoon.dev/labrun/internal/cmd/mutants"
)

// paperTests is a program of paper tests: it passes without a bug, fails with the
// first, and waits with another one.
const paperTests = `#!/bin/sh
case "$PONTOON_MUTANT" in
"") echo 'test election::one ... ok' ;;
commit-old-term) echo 'test election::one ... FAILED'; exit 101 ;;
*) echo > "$BEGUN"; exec sleep 1000 ;;
esac
`

// Each deliberate bug in what stands above Raft fails the tests that are said to notice it. In
// some passes nothing happens that would show the bug, hence several.
func TestBugsOfServicesAreNoticed(t *testing.T) {
	builds(t)
	for _, bug := range mutants.Bugs {
		t.Run(bug.Name, func(t *testing.T) {
			if bug.Part != "mr" { // which runs in real time, one at a time
				t.Parallel()
			}
			tests, said := strings.Fields(bug.Tests), ""
			for pass := 0; pass < 10 && len(tests) > 0; pass++ {
				cmd := command(t, []string{"PONTOON_MUTANT=" + bug.Name, "TMPDIR=" + t.TempDir()}, "test", "-root", root(t), "-trace", "off",
					"-lab", filepath.Join(root(t), "labtests", "src", bug.Lab), bug.Part, "-run", "^("+strings.Join(tests, "|")+")$")
				code, out, words := result(t, cmd)
				if code > 1 {
					t.Fatalf("exit code %d\n%s%s", code, out, words)
				}
				tests = slices.DeleteFunc(tests, func(test string) bool { return strings.Contains(out, "--- FAIL: "+test+" ") })
				said = out + words
			}
			if len(tests) > 0 {
				t.Errorf("ten passes, and %v never fail\n%s", tests, said)
			}
		})
	}
}

// After Ctrl-C the table and the document have what was complete.
func TestInterruptOfMutants(t *testing.T) {
	dir := t.TempDir()
	program := filepath.Join(dir, "paper")
	for name, text := range map[string]string{
		"paper": paperTests,
		"cargo": "#!/bin/sh\necho '{\"target\":{\"name\":\"mutants\"},\"executable\":\"" + program + "\"}'\n",
	} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o777); err != nil {
			t.Fatal(err)
		}
	}
	pipe, file := filepath.Join(dir, "begun"), filepath.Join(dir, "found.json")
	cmd := command(t, []string{"TMPDIR=" + t.TempDir(), "BEGUN=" + pipe, "PATH=" + dir + ":" + os.Getenv("PATH")},
		"mutants", "-suites", "paper", "-only", "commit-old-term,vote-twice", "-wall", "1h", "-json", file)
	var out, words bytes.Buffer
	cmd.Stdout, cmd.Stderr = &out, &words
	_, ended := begin(t, cmd, pipe) // until the second one is under way
	if err := cmd.Process.Signal(syscall.SIGINT); err != nil {
		t.Error(err)
	}
	<-ended
	if code := cmd.ProcessState.ExitCode(); code != 130 || !strings.HasSuffix(words.String(), "labrun: stopped by signal: interrupt\n") {
		t.Errorf("exit code %d\n%s", code, &words)
	}
	if !strings.Contains(out.String(), "1 of 1, election::one") || !strings.Contains(out.String(), "paper tests: 1 of 1 killed") || strings.Contains(out.String(), "vote-twice") {
		t.Errorf("it printed\n%s", &out)
	}
	var rows []mutants.Row
	text, err := os.ReadFile(file)
	if err == nil {
		err = json.Unmarshal(text, &rows)
	}
	if err != nil || len(rows) != 1 || rows[0].Name != "commit-old-term" || !rows[0].Suites["paper"].Killed {
		t.Errorf("%v, %s", err, text)
	}
}
