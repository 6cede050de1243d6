package main

import (
	"path/filepath"
	"strings"
	"testing"
)

func TestSummaryOfAHangLeavesOutKilledServers(t *testing.T) {
	l := newLab(t, 2026, func(dir string) error {
		textbookRaft(t, 2026, filepath.Join(dir, "src", "raft1"))
		return writeAll(dir, "src/raft1/hang_test.go", `package raft

import "testing"

func TestHangs3A(t *testing.T) {
	t.Run("starts and kills servers", TestSmoke3A)
	select {}
}
`)
	})
	code, out, words := l.run(nil, "-impl", "own", "-run", "TestHangs3A", "-seed", "1")
	if code != 1 || !strings.Contains(out, "1 goroutine: select (no cases) at raft1/hang_test.go") || strings.Contains(out, "(*Raft).applier") || strings.Contains(out, "of killed servers") {
		t.Errorf("exit code %d\n%s%s", code, out, words)
	}
}
