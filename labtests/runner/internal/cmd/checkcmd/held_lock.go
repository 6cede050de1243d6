package checkcmd

import (
	"slices"

	"pontoon.dev/inject/conformance/rig"
)

// heldLock returns the lock before which a run held goroutines to cause its fault, or "". In a scenario, that is the
// lock of the step under test. In a random schedule any step may matter, so it is the last one that was held.
func heldLock(steps []rig.Record, isRandom bool) rig.LockSite {
	for _, step := range slices.Backward(steps) {
		isEarlierRound := step.Round != steps[len(steps)-1].Round
		switch {
		case isEarlierRound:
			return ""
		case step.Begins && step.Facts.Lock != "":
			return step.Facts.Lock
		case step.Begins && !isRandom:
			return ""
		}
	}
	return ""
}

// showsAtHeldLock reports whether the held lock is the best line for a finding. It is if the scenario's own
// expectation failed: the goroutine then acted on an outdated state, and the line that sent its request is correct.
// A panic, a deadlock, a stall and a broken invariant have a line of their own.
func (f *Finding) showsAtHeldLock() bool {
	return f.heldAt != "" && f.Violated == nil && !f.facts.Waited
}

// aboutHeldLock returns the sentences that name the held lock, unless it is the finding's line, and the rule.
func (f *Finding) aboutHeldLock() (sentences []string) {
	if !f.showsAtHeldLock() {
		sentences = append(sentences, "Before that, labrun began to hold goroutines that reach Lock at "+string(f.heldAt)+".")
	}
	switch {
	case f.fault.traced:
		return append(sentences, f.Seen)
	case f.blamedRule() != nil:
		return append(sentences, "The scenario tests: "+f.Tested.Text)
	case f.Violated != nil:
		return append(sentences, "That violates: "+f.Violated.Text)
	}
	return sentences
}
