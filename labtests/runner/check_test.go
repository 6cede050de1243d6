package main

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"pontoon.dev/labrun/internal/cli"
	"pontoon.dev/labrun/internal/cmd/checkcmd"
	"pontoon.dev/labrun/internal/fixture"
)

// check runs labrun check with one seed, and makes sure that the checkout is unchanged.
func (l *lab) check(args ...string) (code int, stdout, stderr string) {
	l.t.Helper()
	code, stdout, stderr = result(l.t, command(l.t, []string{"TMPDIR=" + l.tmp}, append([]string{"check", "-lab", l.dir, "-count", "1"}, args...)...))
	l.checkUntouched()
	return code, stdout, stderr
}

// textbookLab is a year's fixture with the textbook Raft, in which old is replaced by new.
func textbookLab(t *testing.T, year int, old, new string) *lab {
	return newLab(t, year, func(dir string) error {
		raft := filepath.Join(dir, "src", "raft")
		if year >= 2025 {
			raft += "1"
		}
		textbookRaft(t, year, raft)
		file := filepath.Join(raft, "election.go")
		return os.WriteFile(file, []byte(strings.Replace(read(t, file), old, new, 1)), 0o666)
	})
}

// In every year, check finds the one planted bug, and passes a scenario of each part.
func TestCheckInEachYear(t *testing.T) {
	t.Parallel()
	for _, year := range fixture.Years() {
		t.Run(fmt.Sprint(year), func(t *testing.T) {
			l := textbookLab(t, year, "args.LastLogTerm == lastTerm && ", "")
			code, out, words := l.check("-run", "first-election|candidate-newer-log|all-restart|crash-at-install", "-json", "-")
			var report checkcmd.Report
			if err := json.Unmarshal([]byte(out), &report); err != nil || code != 1 || len(report.Findings) != 1 {
				t.Fatalf("exit code %d, %v\n%s", code, err, words)
			}
			var results []string
			for _, s := range report.Scenarios {
				results = append(results, s.Result)
			}
			want := "passed failed passed"
			if year >= 2021 {
				want += " passed"
			}
			f := report.Findings[0]
			if _, err := os.Stat(f.Page); err != nil || strings.Join(results, " ") != want || f.ID != "up-to-date-wins" || report.Lab.Year != year {
				t.Errorf("%v\n%s", err, words)
			}
		})
	}
}

// The persister is in another package since 2025, and a crash stops goroutines since 2026.
func TestCheckCrashesAndPausesInEachLayout(t *testing.T) {
	t.Parallel()
	for _, year := range []int{2021, 2025, 2026} {
		t.Run(fmt.Sprint(year), func(t *testing.T) {
			const lead = "go rf.heartbeats(rf.currentTerm)\n"
			l := textbookLab(t, year, lead, lead+`go func() {
				for _, leads := rf.GetState(); leads; _, leads = rf.GetState() {
					rf.mu.Lock()
					rf.send((rf.me+1)%n, func() {})
					rf.mu.Unlock()
					time.Sleep(heartbeatInterval)
				}
			}()
			`)
			l.editRaft("snapshot.go", "rf.dropUpTo(index, term, args.Data)", "rf.store.save(nil, args.Data)\nrf.dropUpTo(index, term, args.Data)")
			code, out, words := l.check("-run", "deposed-before-lock|each-save-of-install")
			if code != 1 || !strings.Contains(out, "rechecks-after-lock") || !strings.Contains(out, "saves-atomically") {
				t.Errorf("exit code %d\n%s%s", code, out, words)
			}
		})
	}
}

func TestCheckPassesPontoon(t *testing.T) {
	t.Parallel()
	code, out, words := newLab(t, 2026, nil).check("all", "-impl", "pontoon")
	if code != 0 || !strings.Contains(out, "ok\t3A 3B 3C 3D: 0 findings, 0 advice") {
		t.Errorf("exit code %d\n%s%s", code, out, words)
	}
}

// The scenarios can pass on an additional argument of the harness, but they need the Raft that Make returns.
func TestCheckRejectsAnotherMake(t *testing.T) {
	t.Parallel()
	l := textbookLab(t, 2023, "", "")
	l.editRaft("api.go", "applyCh chan ApplyMsg) *Raft", "applyCh chan ApplyMsg) { made = create(peers, me, persister, applyCh) }\n\n"+
		"var made *Raft\n\nfunc create(peers []*labrpc.ClientEnd, me int, persister *Persister, applyCh chan ApplyMsg) *Raft")
	l.editRaft("config.go", "rf := Make(ends, i, persister, applyCh)", "Make(ends, i, persister, applyCh)\nrf := made")
	code, out, words := l.check()
	if code != cli.ExitUsage || out != "" || !strings.Contains(words, "\nlabrun: cannot run the scenarios: Make must take the lab's peers") {
		t.Errorf("exit code %d\n%s%s", code, out, words)
	}
}
