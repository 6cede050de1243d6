package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// In 2026 each server has its own package-level variables, which a restart resets.
func TestCheckSimulatesProcesses(t *testing.T) {
	t.Parallel()
	// Only one server would ever start an election if they shared the lock.
	edits := strings.NewReplacer(
		`import "time"`, `import ("sync"; "time"); var alone sync.Mutex`,
		"func (rf *Raft) ticker() {", "func (rf *Raft) ticker() { alone.Lock()")
	l := newLab(t, 2026, func(dir string) error {
		raft := filepath.Join(dir, "src", "raft1")
		textbookRaft(t, 2026, raft)
		file := filepath.Join(raft, "election.go")
		return os.WriteFile(file, []byte(edits.Replace(read(t, file))), 0o666)
	})
	code, out, words := l.check("-run", "leader-isolated|all-restart|killed-server")
	if code != 0 || !strings.Contains(out, "2 of 2 scenarios passed") || strings.Contains(words, "share") {
		t.Errorf("exit code %d\n%s%s", code, out, words)
	}
}
