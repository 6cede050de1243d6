package checkcmd

import (
	"cmp"
	"slices"
	"strings"

	"pontoon.dev/go-shim/trace"
	"pontoon.dev/inject/conformance/rig"

	"pontoon.dev/labrun/internal/explain/source"
)

// rulesByTopic lists the rules of the scenarios and of labrun explain by the kind of action that breaks them.
// A rule that is missing here can only cause a stall, or a crash.
var rulesByTopic = map[source.Topic]string{
	source.OfRole: "needs-majority current-votes even-clusters keeps-leading stale-replies vote-majority leader-completeness",
	source.OfTerm: "starts-elections heartbeats term-increases timer-restarts rechecks-timeout term-falls",
	source.OfVote: "election-safety one-vote keeps-own-vote persists-vote up-to-date-only votes-with-snapshot up-to-date-log",
	source.OfCommit: "state-machine-safety commit-needs-majority commits-own-term commits-inherited follows-leader-commit verified-only " +
		"late-replies resets-progress commit-current-term commit-majority commit-verified commit-forward apply-committed",
	source.OfLog: "replaces-conflicts rejects-old-terms keeps-matching append-meets-snapshot discards-conflicting retains-matching " +
		"ignores-old-snapshots installs-anywhere keep-matching conflict-replaced entries-misplaced append-once log-matching " +
		"leader-append-only install-tail install-forward rejection-keeps-log",
	source.OfSave: "persists-term persists-log saves-snapshot saves-installed saves-atomically restarts-from-snapshot " +
		"compacts-all-applied durable-log durable-answer",
	source.OfRequest: "random-timeouts few-requests sends-without-reply stops-after-kill copies-arguments valid-rpc",
	source.OfHandler: "steps-down compares-terms timer-resets older-term candidate-follows " +
		"consistency-check ack-kept ack-verified",
	source.OfReply:    "steps-down-on-reply",
	source.OfStart:    "start-results start-index start-term applies-commands continues-after-snapshot rechecks-after-lock",
	source.OfDelivery: "apply-in-order apply-once apply-repeats snapshot-advances snapshot-data",
	source.OfStall:    "progress request-storm backs-up-quickly catches-up-idle needs-no-election",
}

func topicOf(rule *RuleRecord) source.Topic {
	for topic, rules := range rulesByTopic {
		if rule != nil && slices.Contains(strings.Fields(rules), rule.ID) {
			return topic
		}
	}
	return source.NoTopic
}

// topic returns the kind of action that a finding is about.
func (f *Finding) topic() source.Topic {
	tested := topicOf(f.Tested)
	switch {
	case f.facts.Waited && len(f.facts.Servers) > 1:
		return source.OfStall
	case f.isOutcome() && (tested == source.OfLog || tested == source.OfSave):
		return tested
	case f.Violated == nil && f.Index > 0 && tested == source.OfRole:
		return source.OfCommit // the rule is about majorities of any kind
	}
	return cmp.Or(topicOf(f.Violated), tested)
}

// isOutcome reports whether a finding is one in which almost any fault of safety can end.
func (f *Finding) isOutcome() bool {
	return slices.Contains([]string{"state-machine-safety", "start-index", "election-safety"}, f.brokenRule())
}

// stall describes the servers that were waited for.
func (f *Finding) stall() source.Stall {
	stall := source.Stall{Leader: trace.None, Behind: trace.None}
	states := f.awaited()
	if len(states) == 0 {
		return stall
	}
	newestLeaderFirst := func(a, b rig.State) int { return cmp.Or(source.Rank(b.Leads)-source.Rank(a.Leads), b.Term-a.Term) }
	slices.SortStableFunc(states, newestLeaderFirst)
	behind := slices.MinFunc(states, func(a, b rig.State) int { return a.Applied - b.Applied })
	stall.Behind, stall.Applied = behind.ID, behind.Applied
	if states[0].Leads {
		stall.Leader = states[0].ID
	}
	for _, s := range states[1:] {
		stall.Others = append(stall.Others, s.ID)
	}
	return stall
}

// awaited returns the states of the servers that an observation names, and of the leaders if it names only one.
func (f *Finding) awaited() []rig.State {
	named := f.facts.Servers
	return slices.DeleteFunc(slices.Clone(f.facts.States), func(s rig.State) bool {
		leadsTheNamed := s.Leads && len(named) == 1
		return len(named) > 0 && !slices.Contains(named, s.ID) && !leadsTheNamed
	})
}
