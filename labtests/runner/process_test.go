package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// The servers' program is built, but not where the student has an older one.
func TestServersAsProcesses(t *testing.T) {
	l := newLab(t, 2026, func(dir string) error {
		return os.WriteFile(filepath.Join(dir, "src", "main", "raft1d"), []byte("#!/bin/false\n"), 0o777)
	})
	code, out, words := l.run(nil, "-real")
	if code != 0 || strings.Count(out, "... Passed --") != 3 || !strings.Contains(out, "\nPASS\nok  \t") {
		t.Errorf("exit code %d\n%s%s", code, out, words)
	}
	if !strings.HasPrefix(words, "labrun: testing Pontoon in "+l.dir) || strings.Count(words, "\n") != 1 {
		t.Errorf("labrun said %q", words)
	}
}

// Each package of the key/value lab has a servers' program of its own.
func TestKeyValueLabInProcesses(t *testing.T) {
	l := newLab(t, 2026, nil)
	for part, want := range map[string]int{"4A": 2, "4B": 1} {
		code, out, words := l.run(nil, "-part", part)
		if code != 0 || strings.Count(out, "... Passed --") != want {
			t.Errorf("%s: exit code %d\n%s%s", part, code, out, words)
		}
	}
	// The tree's own answers nothing.
	code, out, words := l.run(nil, "-part", "4A", "-run", "Partition", "-keep", "rsm")
	if code != 1 || !strings.Contains(out, "FAIL: TestSmokePartition4A") || !strings.Contains(words, "testing your rsm on Pontoon in ") {
		t.Errorf("exit code %d\n%s%s", code, out, words)
	}
	l = newLab(t, 2026, func(dir string) error { return os.Remove(filepath.Join(dir, "src", "main", "rsm1d.go")) })
	code, out, words = l.run(nil, "-part", "rsm")
	if code != 2 || out != "" || !strings.Contains(words, "rsm1d.go does not exist: restore it") {
		t.Errorf("exit code %d\n%s%s", code, out, words)
	}
}

func TestServersProgramThatDoesNotCompile(t *testing.T) {
	l := newLab(t, 2026, func(dir string) error {
		return os.WriteFile(filepath.Join(dir, "src", "main", "raft1d.go"), []byte("package main\n\nfunc main() { missing() }\n"), 0o666)
	})
	code, out, words := l.run(nil)
	at := strings.Index(words, "labrun: main/raft1d.go does not compile with Pontoon in it; Pontoon replaces raft.go")
	if code != 2 || at < 0 || at > strings.Index(words, filepath.Join(l.dir, "src/main/raft1d.go:3:15: undefined: missing")) {
		t.Errorf("exit code %d\n%s%s", code, out, words)
	}
}
