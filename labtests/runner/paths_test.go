package main

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"pontoon.dev/labrun/internal/shell"
)

// oddName has the characters that a pattern, a list or a shell would interpret.
const oddName = `[6.5840] Zoë's labs, *$new`

// moveToOddDirectories moves the checkout and TMPDIR to directories with that name.
func (l *lab) moveToOddDirectories() {
	l.t.Helper()
	for _, dir := range []*string{&l.dir, &l.tmp} {
		odd := filepath.Join(l.t.TempDir(), oddName)
		if err := os.Rename(*dir, odd); err != nil {
			l.t.Fatal(err)
		}
		*dir = odd
	}
}

// paste runs a printed command in sh, with labrun on PATH.
func (l *lab) paste(line string) (code int, stdout, stderr string) {
	l.t.Helper()
	labrun, bin := command(l.t, []string{"TMPDIR=" + l.tmp, "PONTOON_ROOT=" + root(l.t)}), l.t.TempDir()
	if err := os.Symlink(labrun.Path, filepath.Join(bin, "labrun")); err != nil {
		l.t.Fatal(err)
	}
	cmd := exec.Command("sh", "-c", "PATH="+shell.Quote(bin)+":$PATH; "+line)
	cmd.Env, cmd.Dir = labrun.Env, l.dir
	return result(l.t, cmd)
}

func TestFailureInOddDirectoriesKeepsItsCause(t *testing.T) {
	t.Parallel()
	l := textbookLab(t, 2023, "args, &votes)", "args, new(int))")
	l.moveToOddDirectories()
	out := filepath.Join(t.TempDir(), oddName)
	code, screen, words := l.in(".", nil, "test", "-lab", l.dir, "-run", "Smoke2A", "-seed", "1", "-out", out)
	if code != 1 || !strings.Contains(screen, "(votes-unused)") || !strings.Contains(screen, "timeline") {
		t.Fatalf("exit code %d\n%s%s", code, screen, words)
	}
	log := read(t, filepath.Join(out, "TestSmoke2A-001.log"))
	for _, line := range []string{regexp.MustCompile(`labrun explain .*`).FindString(log), shell.Join("labrun", "explain", out)} {
		if _, report, words := l.paste(line); !strings.Contains(report, "TestSmoke2A") {
			t.Errorf("%s\n%s%s", line, report, words)
		}
	}
}

func TestCrashOfGoIsReducedToItsReason(t *testing.T) {
	t.Parallel()
	l := studentLab(t, 2018, func(src string) error {
		return writeAll(src, "raft/relative.go", "package raft\n\nimport _ \"../labrpc\"\n")
	})
	l.dir = filepath.Join(l.dir, "lab")
	if err := rename(filepath.Dir(l.dir), "src", "lab"); err != nil {
		t.Fatal(err)
	}
	code, _, words := l.in("raft", nil, "test", "2A")
	if code != 2 || strings.Contains(words, "goroutine") || !strings.Contains(words, "relative") {
		t.Errorf("exit code %d\n%s", code, words)
	}
}
