package checkcmd

import (
	"slices"
	"testing"

	"pontoon.dev/labrun/internal/explain/source"
)

// atTopicLine returns a finding whose line is only the last one about its topic.
func atTopicLine(rule, stack, server string) *Finding {
	f := &Finding{Violated: ruleRecord(invariant(rule))}
	f.locate(source.Place{Stack: stack, Subject: server})
	return f
}

func TestSameRuleAtSamePlaceIsOneEntry(t *testing.T) {
	first := atTopicLine("term-increases", "raft.go:5 < raft.go:20", "S0")
	duplicate := atTopicLine("term-increases", "raft.go:5 < raft.go:20", "S2")
	otherCaller := atTopicLine("term-increases", "raft.go:5 < raft.go:30", "S0")
	otherRule := atTopicLine("election-safety", "raft.go:5 < raft.go:20", "S0")
	findings := []*Finding{first, duplicate, otherCaller, otherRule}

	if bugs, _ := distinctBugs(findings); !slices.Equal(bugs, []*Finding{first, otherCaller, otherRule}) {
		t.Errorf("labrun check lists %d entries, want all but the duplicate", len(bugs))
	}
	if shown := (&experiment{findings: findings}).shown(); !slices.Equal(shown, []*Finding{first, otherCaller}) {
		t.Error("labrun test does not show the first two different bugs")
	}
}
