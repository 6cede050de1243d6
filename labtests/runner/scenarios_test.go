package main

import (
	"encoding/json"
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
	code, document, screen := l.ownRaft("2A", "-seed", "1", "-json", "-")
	var results struct{ Runs []struct{ Log string } }
	if err := json.Unmarshal([]byte(document), &results); err != nil || code != 1 {
		t.Fatalf("exit code %d, %v\n%s", code, err, screen)
	}
	const summary, finding = "Experiment: labrun check", "- first-election failed. Rule: A connected majority elects"
	if strings.Count(screen, summary) != 1 || !strings.Contains(screen, finding) {
		t.Errorf("the screen does not show the finding once:\n%s", screen)
	}
	if log := read(t, results.Runs[0].Log); !strings.Contains(log, "-run first-election -seed 1 -count 1") {
		t.Errorf("the log has no command that repeats the finding:\n%s", log)
	}
	if code, out, _ := l.ownRaft("2A", "-trace", "off"); code != 1 || strings.Contains(out, summary) {
		t.Errorf("with -trace off: exit code %d\n%s", code, out)
	}
}
