package main

import (
	"path/filepath"
	"strings"
	"testing"
)

// ownRaft runs labrun test on the checkout's own Raft, with the scenarios.
func (l *lab) ownRaft(args ...string) (code int, stdout, stderr string) {
	l.t.Helper()
	return l.run([]string{withScenarios}, append([]string{"-impl", "own"}, args...)...)
}

func TestScenariosFollowAFailureOnce(t *testing.T) {
	t.Parallel()
	l := textbookLab(t, 2023, "args, &votes)", "args, new(int))")
	logs := t.TempDir()
	code, screen, _ := l.ownRaft("2A", "-seed", "1", "-out", logs)
	first, _ := filepath.Glob(filepath.Join(logs, "*.log"))
	if code != 1 || len(first) != 1 {
		t.Fatalf("exit code %d, logs %v\n%s", code, first, screen)
	}
	const summary, finding = "Experiment: labrun check", "- first-election failed. Rule: A connected majority elects"
	if strings.Count(screen, summary) != 1 || !strings.Contains(screen, finding) {
		t.Errorf("the screen does not show the finding once:\n%s", screen)
	}
	if log := read(t, first[0]); !strings.Contains(log, "-run first-election -seed 1 -count 1") {
		t.Errorf("the log has no command that repeats the finding:\n%s", log)
	}
	for flag, value := range map[string]string{"-trace": "off", "-json": filepath.Join(logs, "results.json")} {
		if code, out, _ := l.ownRaft("2A", flag, value); code != 1 || strings.Contains(out, summary) {
			t.Errorf("with %s: exit code %d\n%s", flag, code, out)
		}
	}
}
