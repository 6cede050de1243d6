// Package hints looks through a failed test for behaviour that is unusual but breaks no rule. A hint
// states what the trace shows, and never that it caused the failure.
package hints

import (
	"slices"

	"pontoon.dev/labrun/internal/explain/finding"
	"pontoon.dev/labrun/internal/explain/model"
)

// Fatal are what explains the end of a test by itself, whatever happened before: the
// rules that were broken until then are told after them.
var Fatal = []Hint{CallStuck, emptySnapshot, nextIndexCompacted, lastAppliedCompacted, goneIndex}

// General are what may be wrong with a test that failed although no rule broke that can
// have led to it: the more special ones first. A rule may stand there twice, with the
// stronger evidence further ahead.
var General = []Hint{
	CallStuck, nextIndexCompacted, lastAppliedCompacted, entriesNotStored, panicked, ProcessEnds, appliedOnArrival,
	snapshotResent, snapshotEndRejected, startRejected, refusedStorm, requestStorm, lastLogWrong,
	voteRefused, votesUnused, leaderCampaigns, startsBehind, sameTimeouts, repairInterrupted, slowBackup, timerHeld, timerEarly, splitVotes, noHeartbeats, timerHeldLong, noLeader,
	manyRPCs, refusedAgain, commitStalled, leftBehind, applyStalled, deposedStart,
}

// ForServices are what may trouble a cluster that no test looks at.
var ForServices = []Hint{LeaderLost}

// LastResort are worth a word only if there is nothing else.
var LastResort = []Hint{slowBackupOnce}

// Run looks for what may be wrong, each rule once.
func Run(c *model.Cluster, notes []Hint) {
	for _, note := range notes {
		known := func() bool {
			return slices.ContainsFunc(c.Found, func(f finding.Finding) bool { return f.Rule.ID == note.Rule.ID })
		}
		if known() {
			continue
		}
		note.find(c, c.Reporter(note.Rule, true, func(_ model.Step, f finding.Finding) {
			if !known() {
				c.Found = append(c.Found, f)
			}
		}))
	}
}

// ForSymptom returns the suspicions that can produce the failure that the test reported.
func ForSymptom(c *model.Cluster) []Hint {
	if c.Output.Survived {
		return []Hint{serverPanicked}
	}
	switch c.Symptom {
	case model.StateTooLarge:
		return []Hint{LogNotCompacted}
	case model.TooSlow:
		return []Hint{SlowReplication}
	case model.OutOfOrder:
		return []Hint{startsBehind, SnapshotNotDelivered}
	case model.WrongResult:
		return nil // see serviceFindings
	case model.WallTimeout:
		return nil
	}
	return General
}

// Hint is a suspicion, which looks at a whole test that failed.
type Hint struct {
	Rule finding.Rule
	find func(c *model.Cluster, report model.Report)
}
