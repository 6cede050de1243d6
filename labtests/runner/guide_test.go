package main

import (
	"strings"
	"testing"

	"pontoon.dev/labrun/internal/cli"
)

func TestGuidePrintsItsPages(t *testing.T) {
	for want, args := range map[string][]string{
		"# Common Raft bugs":            {"guide"},
		"# Granting and counting votes": {"guide", "votes"},
		"# When to reset the election":  {"guide", "timers.md"},
	} {
		if code, out, words := result(t, command(t, nil, args...)); code != 0 || !strings.HasPrefix(out, want) {
			t.Errorf("%v: exit code %d\n%s%s", args, code, out, words)
		}
	}
	if code, _, words := result(t, command(t, nil, "guide", "../labrun")); code != cli.ExitUsage || !strings.Contains(words, "unknown page") || !strings.Contains(words, "timers, votes") {
		t.Errorf("exit code %d\n%s", code, words)
	}
}
