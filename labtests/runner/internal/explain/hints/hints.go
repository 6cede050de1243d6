// Package hints looks through a failed test for behaviour that is unusual but breaks no rule. A hint
// states what the trace shows, and never that it caused the failure.
//
// A hint describes a kind of behaviour and adds the facts that distinguish its causes. Do not add
// one that fits a single known bug: a scenario of labrun check is the place for that.
package hints

import (
	"slices"
	"time"

	"pontoon.dev/labrun/internal/explain/finding"
	"pontoon.dev/labrun/internal/explain/model"
)

// Hint looks at a whole test that failed.
type Hint struct {
	Rule finding.Rule
	find func(c *model.Cluster, report model.Report)
}

var (
	// Fatal explain the end of a test by themselves. Earlier violations are listed after them.
	Fatal = []Hint{CallStuck, emptySnapshot, killedDelivers, fatalEntries, compactedIndex}
	// Supporting are listed even if a violation is the cause.
	Supporting = []Hint{extraEntries, requestStorm}
	// ofProcess are those that apply to a service whose Raft was working.
	ofProcess = []Hint{CallStuck, Panic, ProcessEnds}
	// ForServices apply to a cluster that runs outside any test.
	ForServices = []Hint{LeaderLost}
	// general apply if no violation is tied to the failure. The more specific ones come first.
	general = []Hint{
		CallStuck, extraEntries, Panic, ProcessEnds, rejectedAgain, lastLogWrong, voteRefused, votesUnused,
		leaderCampaigns, startsBehind, sameTimeouts, slowBackup, timerHeld, timerEarly, splitVotes, noHeartbeats, noLeader,
		manyRPCs, commitStalled, leftBehind, applyStalled, requestStorm,
	}
)

// Rules returns the rules of all hints.
func Rules() (all []finding.Rule) {
	for _, hint := range slices.Concat(general, Fatal, []Hint{logNotCompacted, slowReplication, snapshotNotDelivered}, ForServices) {
		if !slices.Contains(all, hint.Rule) {
			all = append(all, hint.Rule)
		}
	}
	return all
}

// ForSymptom returns the hints that fit the failure that the test reported. RaftWorks is true if the test is
// of a service, and nothing shows that Raft kept it waiting or misled it.
func ForSymptom(c *model.Cluster, raftWorks bool) []Hint {
	switch {
	case c.Output.Survived:
		return []Hint{ProcessEnds}
	case c.Symptom == model.StateTooLarge:
		return []Hint{logNotCompacted}
	case c.Symptom == model.TooSlow:
		return []Hint{slowReplication}
	case c.Symptom == model.OutOfOrder:
		return []Hint{startsBehind, snapshotNotDelivered}
	case c.Symptom == model.WallTimeout:
		return []Hint{CallStuck} // a longer timeout would not help
	case c.Symptom == model.WrongResult:
		return nil
	case raftWorks:
		return ofProcess
	case c.Symptom == model.TooManyRPCs:
		return append([]Hint{requestStorm}, general...)
	}
	return general
}

// Run adds the findings of the hints to found, at most one for each rule.
func Run(c *model.Cluster, hints []Hint, found []finding.Finding) []finding.Finding {
	for _, hint := range hints {
		hint.find(c, c.Reporter(hint.Rule, true, func(_ model.Step, f finding.Finding) {
			if !slices.ContainsFunc(found, func(other finding.Finding) bool { return other.Rule.ID == f.Rule.ID }) {
				found = append(found, f)
			}
		}))
	}
	return found
}

// IsOfService reports whether an observation can be about a service whose Raft is correct.
func IsOfService(f finding.Finding) bool { return f.Rule.ID == logNotCompacted.Rule.ID }

// IsOver reports whether a finding is about a failed election, after which a leader was elected.
func IsOver(c *model.Cluster, f finding.Finding) bool {
	r := latestLeader(c)
	return r != nil && r.Pos > slices.Max(append(f.Context, f.At)) && c.BeforeFailure(r.Pos) > model.Overdue &&
		slices.ContainsFunc([]Hint{lastLogWrong, voteRefused, sameTimeouts, splitVotes}, func(h Hint) bool { return h.Rule.ID == f.Rule.ID })
}

// latestLeader returns the leader of the highest term before the failure, or nil.
func latestLeader(c *model.Cluster) (last *model.Leadership) {
	for _, r := range c.Leaders {
		if r.Pos < c.FailedAt && (last == nil || r.Term > last.Term) {
			last = r
		}
	}
	return last
}

func ms(d time.Duration) time.Duration { return d.Round(time.Millisecond) }
