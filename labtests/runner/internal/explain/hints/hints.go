// Package hints looks through a failed test for behaviour that is unusual but breaks no rule. A hint
// states what the trace shows, and never that it caused the failure.
//
// A hint describes a kind of behaviour and adds the facts that distinguish its causes. Do not add
// one that fits a single known bug.
package hints

import (
	"regexp"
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

// with fixes the option of a function that serves two hints.
func with(find func(*model.Cluster, model.Report, bool), option bool) func(*model.Cluster, model.Report) {
	return func(c *model.Cluster, report model.Report) { find(c, report, option) }
}

var (
	fatal = []Hint{
		{CallStuck, findStuckCalls}, {startsBehind, with(findMissingSnapshot, true)},
		{extraEntries, findFatalEntries}, {Panic, with(findPanic, true)},
	}
	// Supporting are listed even if a violation is the cause.
	Supporting = []Hint{{extraEntries, findExtraEntries}, {manyRPCs, findStorm}}
	// ForServices apply to a cluster that runs outside any test.
	ForServices = []Hint{{LeaderLost, findLostLeader}}
	// general apply if no violation is tied to the failure. The more specific ones come first.
	general = []Hint{
		{CallStuck, findStuckCalls},
		{extraEntries, findExtraEntries},
		{Panic, with(findPanic, false)},
		{ProcessEnds, findExit},
		{commandChanged, findChangedCommand},
		{rejectedAgain, findRepeats},
		{lastLogWrong, findWrongLastLog},
		{voteRefused, findRefusedVotes},
		{votesUnused, findUnusedVotes},
		{startsBehind, with(findMissingSnapshot, false)},
		{sameTimeouts, findSameTimeouts},
		{slowBackup, findSlowBackup},
		{timerHeld, findHeldTimer},
		{timerEarly, findEarlyTimer},
		{noHeartbeats, findSilentLeader},
		{noLeader, findLeader},
		{manyRPCs, findTraffic},
		{commitStalled, findStalledCommit},
		{commitUnannounced, findUnannouncedCommit},
		{leftBehind, findLeftBehind},
		{applyStalled, findStalledApply},
		{manyRPCs, findStorm},
	}
	// ofElections need only the terms of requests.
	ofElections = []finding.Rule{votesUnused, sameTimeouts, timerHeld, timerEarly, noHeartbeats, noLeader}
)

// Fatal returns the hints that explain the end of a test by themselves. Earlier violations are listed after them.
func Fatal(c *model.Cluster) []Hint {
	switch c.Symptom {
	case model.WrongResult, model.StateTooLarge, model.WallTimeout:
		return nil
	}
	if c.Output.Survived {
		return nil
	}
	return fatal
}

// stoppedWaiting matches the panics with which Go ends a test that hangs.
var stoppedWaiting = regexp.MustCompile(`test timed out|all goroutines`)

// ForPanic returns the hints that report a panic of the code under test, or nil if there was none.
func ForPanic(c *model.Cluster) []Hint {
	if c.Ending() != model.Crashed || stoppedWaiting.MatchString(c.Failure()) {
		return nil
	}
	return only(Panic, ProcessEnds)
}

// only returns the general hints of some rules.
func only(rules ...finding.Rule) []Hint {
	return slices.DeleteFunc(slices.Clone(general), func(h Hint) bool { return !h.Rule.Is(rules...) })
}

// Rules returns the rules of all hints.
func Rules() (all []finding.Rule) {
	for _, hint := range slices.Concat(general, fatal) {
		if !hint.Rule.Is(all...) {
			all = append(all, hint.Rule)
		}
	}
	return append(all, logNotCompacted, slowReplication, snapshotNotDelivered, LeaderLost)
}

// ForSymptom returns the hints that fit the failure that the test reported. RaftWorks is true if the test is
// of a service, and nothing shows that Raft kept it waiting or misled it.
func ForSymptom(c *model.Cluster, raftWorks bool) []Hint {
	switch {
	case c.Output.Survived:
		return only(ProcessEnds)
	case c.ProcessEnded() && c.Symptom != model.OtherSymptom: // the message only resembles a test's
		return only(CallStuck, Panic, ProcessEnds)
	case c.Symptom == model.StateTooLarge:
		return []Hint{{logNotCompacted, findGrowingLog}}
	case c.Symptom == model.TooSlow:
		return []Hint{{slowReplication, findSlowReplication}}
	case c.Symptom == model.OutOfOrder:
		return append(only(startsBehind), Hint{snapshotNotDelivered, findIgnoredSnapshot})
	case c.Symptom == model.WallTimeout:
		return only(CallStuck, rejectedAgain, manyRPCs) // a longer timeout would not help
	case c.Symptom == model.WrongResult:
		return nil
	case raftWorks:
		return only(CallStuck, Panic, ProcessEnds)
	case c.Symptom == model.TooManyRPCs:
		return append([]Hint{{manyRPCs, findStorm}}, general...)
	}
	return general
}

// Run adds the findings of the hints to found, at most one for each rule.
func Run(c *model.Cluster, hints []Hint, found []finding.Finding) []finding.Finding {
	for _, hint := range hints {
		on := c
		if hint.Rule.Is(ofElections...) {
			on = c.Terms
		}
		hint.find(on, c.Reporter(hint.Rule, true, func(_ model.Step, f finding.Finding) {
			if !slices.ContainsFunc(found, func(other finding.Finding) bool { return other.Rule.ID == f.Rule.ID }) {
				found = append(found, f)
			}
		}))
	}
	return found
}

// IsFatal reports whether an observation is of a kind that can end a test by itself.
func IsFatal(f finding.Finding) bool {
	return slices.ContainsFunc(fatal, func(h Hint) bool { return h.Rule.Is(f.Rule) })
}

// IsOfService reports whether an observation can be about a service whose Raft is correct.
func IsOfService(f finding.Finding) bool { return f.Rule.ID == logNotCompacted.ID }

// IsOver reports whether a finding is about a failed election, after which a leader was elected.
func IsOver(c *model.Cluster, f finding.Finding) bool {
	r := latestLeader(c)
	return r != nil && r.Pos > slices.Max(append(f.Context, f.At)) && c.BeforeFailure(r.Pos) > model.Overdue &&
		f.Rule.Is(lastLogWrong, voteRefused, sameTimeouts)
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
