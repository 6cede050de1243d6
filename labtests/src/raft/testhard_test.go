package raft

// Tests that the course does not have.

import (
	"testing"

	"6.5840/rafttest"
)

func TestHardOldCandidates2A(t *testing.T) {
	harnessRun(t, 15, "Test (2A): old candidates do not hold up the election", rafttest.HardOldCandidates)
}

func TestHardFigure8Forced2B(t *testing.T) {
	harnessRun(t, 5, "Test (2B): an old term's entry is not committed by counting", rafttest.HardFigure8Forced)
}

func TestHardVoteTwice2C(t *testing.T) {
	harnessRun(t, 3, "Test (2C): a vote outlives a crash", rafttest.HardVoteTwice)
}

// harnessRun runs a scenario on n servers. It also compiles with the course's config.go, which cannot run one.
func harnessRun(t *testing.T, n int, title string, scenario func(*rafttest.Cluster)) {
	t.Helper()
	type bundled interface {
		run(string, func(*rafttest.Cluster))
	}
	if _, ok := interface{}(&config{}).(bundled); !ok {
		t.Skip("this test is not the course's, and needs the bundled config.go")
	}
	interface{}(make_config(t, n, false, false)).(bundled).run(title, scenario)
}
