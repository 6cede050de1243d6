package main

import (
	"path/filepath"
	"strings"
	"testing"
)

func TestKeptSkeletonIsNamedAndTested(t *testing.T) {
	builds(t)
	w := newWorkspace(t)
	cmd := command(t, w.env, "test", "3A", "-keep", "kvraft", "-failfast", "-lab", filepath.Join(root(t), "labtests", "src", "raft"))
	cmd.Dir = w.dir
	code, stdout, stderr := result(t, cmd)
	if code != 1 || !strings.Contains(stderr, "looks like the course's skeleton") || !strings.Contains(stdout, "--- FAIL: Test") {
		t.Errorf("exit code %d, want a notice and a failed test:\n%s%s", code, stderr, stdout)
	}
	if strings.Contains(stderr+stdout, "labrun check") {
		t.Errorf("labrun check is suggested for Pontoon's Raft:\n%s%s", stderr, stdout)
	}
}
