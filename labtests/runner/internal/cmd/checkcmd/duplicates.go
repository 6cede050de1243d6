package checkcmd

import (
	"slices"
	"strings"

	"pontoon.dev/labrun/internal/explain/source"
)

// hasOffendingLine reports whether a finding's line is the fault itself, and not only the last about its topic.
func (f *Finding) hasOffendingLine() bool { return f.place.Stack != "" && f.place.Subject == "" }

// isSameBug reports whether two findings break the same rule at the same line, or stall at the same line.
// Different callers make different bugs, because many share an accessor of the log. A line that was reached without
// a caller matches any.
func (f *Finding) isSameBug(other *Finding) bool {
	if f.place.Undelivered && other.place.Undelivered {
		return true
	}
	sameFault := f.brokenRule() == other.brokenRule() || (f.isStuck() && other.isStuck())
	a, b := f.place.Stack+" < ", other.place.Stack+" < "
	samePlace := f.Line != "" && (strings.HasPrefix(a, b) || strings.HasPrefix(b, a))
	return sameFault && samePlace
}

// isStuck reports whether a finding is a stall or a deadlock.
func (f *Finding) isStuck() bool { return f.topic() == source.OfStall || f.Blocked != "" }

// repeats reports whether an earlier finding probably shows the bug that a random schedule has met. A second entry
// for one bug does more harm than a shared one for two, because the second bug shows when the first is fixed.
func (f *Finding) repeats(earlier *Finding) bool {
	switch {
	case earlier.advice && !f.advice:
		return false
	case f.isSameBug(earlier), f.cause != "" && earlier.isAbout(f.cause):
		return true
	case f.advice && f.isStuck() && earlier.isStuck() && !earlier.advice:
		return true
	case f.crashed():
		return earlier.crashed() && f.fault.site == earlier.fault.site
	case f.isStuck() && !f.advice:
		return earlier.isStuck() && f.Trace != "" && (f.Line == "" || earlier.Line == "")
	case f.isOutcome():
		return earlier.breaksSafety()
	}
	return earlier.isAbout(f.ID) || (f.Line != "" && f.Line == earlier.Line)
}

// breaksSafety reports whether a finding is a wrong vote, commit, change of the log or save.
func (f *Finding) breaksSafety() bool {
	unsafe := []source.Topic{source.OfRole, source.OfVote, source.OfCommit, source.OfLog, source.OfSave, source.OfStart}
	return !f.crashed() && slices.Contains(unsafe, f.topic())
}

// isAbout reports whether a finding tests or violates a rule, under its own ID or that of a counterpart.
func (f *Finding) isAbout(id string) bool {
	rules := evidence{rules: []string{id}}
	return rules.hasRule(f.Tested) || rules.hasRule(f.Violated)
}
