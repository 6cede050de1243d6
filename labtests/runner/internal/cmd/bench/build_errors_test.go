package bench

import "testing"

func TestBuildFailureIsTheFirstRealError(t *testing.T) {
	const head = "labrun: testing the checkout's own Raft\nlabrun: old_test.go is left out: old_test.go:3:1: no package\n" +
		"labrun: package raft does not compile with its own Raft:\n# 6.5840/raft\n"
	for output, want := range map[string]string{
		head + "/my labs/raft/raft.go:9:2: undefined: x\n/my labs/raft/vote.go:1:1: second":  "/my labs/raft/raft.go:9:2: undefined: x",
		head + "/r/pontoon_probe_start_test.go:4:1: undefined: Make\n/r/raft.go:5:1: broken": "/r/raft.go:5:1: broken",
		head + "/r/pontoon_probe_start_test.go:4:1: undefined: Make":                         "its package has no function Make, which labrun needs to start a Raft",
		head + "package 6.5840/raft\n\timports 6.5840/raft: import cycle not allowed":        "package 6.5840/raft imports 6.5840/raft: import cycle not allowed",
		"labrun: a notice\nlabrun: fix this syntax error: /r/config.go:2:7: expected ';'":    "/r/config.go:2:7: expected ';'",
		"labrun: a notice\nlabrun: go list failed:\ngo: errors parsing go.mod":               "go list failed: go: errors parsing go.mod",
	} {
		if got := explain(output).Error(); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
