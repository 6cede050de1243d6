package checkcmd

import (
	"cmp"
	"path"
	"slices"
	"strings"

	"pontoon.dev/inject/conformance"

	"pontoon.dev/labrun/internal/explain/source"
	"pontoon.dev/labrun/internal/passes"
)

// counterparts lists, for a rule of the scenarios, the findings of labrun explain that are about the same rule
// of Raft under another ID.
// It orders the findings, and reveals duplicates among those of the random schedules.
var counterparts = map[string]string{
	"random-timeouts":        "same-timeouts",
	"needs-majority":         "vote-majority",
	"majority-elects":        "votes-unused",
	"heartbeats":             "no-heartbeats timer-early",
	"steps-down":             "higher-term candidate-follows",
	"steps-down-on-reply":    "higher-term",
	"current-votes":          "stale-replies vote-majority",
	"up-to-date-only":        "up-to-date-log",
	"up-to-date-wins":        "vote-refused",
	"timer-resets":           "timer-reset timer-held",
	"few-requests":           "many-rpcs",
	"start-results":          "start-index start-term",
	"commit-needs-majority":  "commit-majority",
	"majority-commits":       "commit-stalled",
	"commits-own-term":       "commit-current-term",
	"backs-up":               "refused-again left-behind",
	"backs-up-quickly":       "slow-backup",
	"rejection-keeps-log":    "leader-completeness ack-kept",
	"replaces-conflicts":     "conflict-replaced consistency-check log-matching",
	"verified-only":          "commit-verified ack-verified",
	"rejects-old-terms":      "older-term",
	"keeps-matching":         "keep-matching ack-kept commit-forward",
	"late-replies":           "stale-replies commit-majority",
	"resets-progress":        "commit-majority",
	"persists-term":          "durable-answer term-falls",
	"persists-vote":          "durable-answer one-vote",
	"persists-log":           "durable-log",
	"saves-snapshot":         "log-not-compacted",
	"restarts-from-snapshot": "durable-log",
	"saves-installed":        "durable-log",
	"votes-with-snapshot":    "last-log-wrong",
	"installs-snapshot":      "snapshot-not-delivered snapshot-index",
	"discards-conflicting":   "install-tail",
	"retains-matching":       "install-tail ack-kept",
	"ignores-old-snapshots":  "install-forward",
	"compares-terms":         "higher-term older-term",
	"installs-anywhere":      "install-forward",
	"backs-up-to-snapshot":   "refused-again left-behind",
	"saves-atomically":       "durable-log",
	"rechecks-after-lock":    "vote-majority",
	"term-increases":         "term-falls",
	"apply-in-order":         "apply-order",
	"apply-once":             "apply-order",
	"snapshot-advances":      "install-forward apply-order",
	"calls-return":           "call-stuck lock-held",
}

// evidence is what a failed test has that a finding can have too.
type evidence struct {
	part   conformance.Part
	rules  []string // IDs of labrun explain
	places []string // such as raft.go:12, from the explanation
	crash  string   // the place of a panic, or ""
}

func evidenceOf(run *passes.Run, part conformance.Part) evidence {
	e := evidence{part: part, rules: run.Rules, places: run.Places}
	if crash := run.Failure.Crash; crash != nil && len(crash.Stack) > 0 {
		e.crash = path.Base(crash.Stack[0].Place)
	}
	return e
}

func overlap(a, b []string) bool {
	return slices.ContainsFunc(a, func(s string) bool { return slices.Contains(b, s) })
}

func (e evidence) hasRule(rule *RuleRecord) bool {
	return rule != nil && overlap(e.rules, append(strings.Fields(counterparts[rule.ID]), rule.ID))
}

// relation is what a finding has in common with a failed test. A lower value is a closer relation.
type relation int

const (
	sameCrash relation = iota
	sameRule
	sameInvariant // many bugs violate each invariant
	sameLine
	unrelated
	unrelatedAdvice
)

func (e evidence) relation(f *Finding) relation {
	switch {
	case f.crashed() && e.crash != "" && e.crash == f.Line:
		return sameCrash
	case e.hasRule(f.Tested):
		return sameRule
	case f.advice:
		return unrelatedAdvice
	case e.hasRule(f.Violated):
		return sameInvariant
	case overlap(e.places, f.places):
		return sameLine
	}
	return unrelated
}

// rank puts the findings with the closest relation first. Among equals, a step under test says more than a
// set-up, a single position more than a sweep, and the failed test's part more than another.
func (e evidence) rank(findings []*Finding) {
	slices.SortStableFunc(findings, func(a, b *Finding) int {
		inSetUp := source.Rank(a.Tested == nil) - source.Rank(b.Tested == nil)
		inSweep := source.Rank(a.shown.scenario.IsSweep()) - source.Rank(b.shown.scenario.IsSweep())
		nearer := distance(a.shown.scenario.Part, e.part) - distance(b.shown.scenario.Part, e.part)
		return cmp.Or(cmp.Compare(e.relation(a), e.relation(b)), inSetUp, inSweep, nearer)
	})
}
