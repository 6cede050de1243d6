// Package rules checks the rules of Raft. A rule sees each event with the model as it was just
// before, and reports only what the trace proves.
package rules

import (
	"pontoon.dev/labrun/internal/explain/finding"
	"pontoon.dev/labrun/internal/explain/model"
)

// All are the rules in the paper's order. If one event violates two, the first is the more specific.
var All = []Check{
	check(OlderTerm, each(checkStaleTimerReset), each(checkStaleChange), each(checkStaleSuccess)),
	check(higherTerm, watchIgnoredTerm, watchHigherReplies, each(checkTermAdopted)),
	check(TermFalls, each(checkTermFalls)),
	check(candidateFollows, each(checkCandidate)),
	check(OneVote, watchOneVote),
	check(UpToDateLog, each(checkVoteCast), each(checkVoteGranted)),
	check(staleVotes, watchTally(true)),
	check(voteMajority, watchTally(false)),
	check(ElectionSafety, each(checkElectionSafety)),
	check(timerReset, watchTimer),
	check(durableReply, each(checkDurableReply)),
	check(DurableLog, each(checkRestoredLog), each(checkCampaignAfterRestart), each(checkRejectionAfterRestart)),
	check(leaderAppendOnly, each(checkLeaderLog)),
	check(KeepMatching, watchShrinking, each(checkTruncation), each(checkKeepMatching)),
	check(AckKept, each(checkAckKept)),
	check(ConsistencyCheck, each(checkAppendFits), each(checkCommitFits), watchMismatchedCommit, watchSuccess),
	check(AppendOnce, watchDuplicates),
	check(entriesMisplaced, watchMisplaced),
	check(ConflictReplaced, watchKept, each(checkConflict)),
	check(ackVerified, each(checkAck)),
	check(LogMatching, watchLogMatching),
	check(CommitCurrentTerm, each(checkCommitTerm)),
	check(CommitMajority, each(checkStoredMajority), each(checkAckedMajority)),
	check(commitVerified, watchUnverified, each(checkCommitVerified)),
	check(commitForward, each(checkCommitForward)),
	check(LeaderCompleteness, watchCompleteness),
	check(StartIndex, watchStart),
	check(StartTerm, each(checkStartTerm)),
	check(NoNoop, watchNoop),
	check(ApplyOrder, watchApplyOrder),
	check(ApplyCommitted, each(checkApplyCommitted)),
	check(StateMachineSafety, each(checkStateMachines)),
	check(SnapshotApplied, each(checkSnapshot)),
	check(SnapshotIndex, watchSnapshotIndex),
	check(InstallForward, each(checkInstall)),
	check(installTail, each(checkInstallTail)),
	check(sameMembers, watchMembers),
	check(SelfCheck, each(checkSelf)),
}

// TermsOnly are the rules that use only terms and votes. They also run when the
// indexes in messages cannot be read.
var TermsOnly = []finding.Rule{OlderTerm, higherTerm, TermFalls, OneVote, staleVotes, voteMajority, ElectionSafety, StartTerm}

// Watcher checks an event against the cluster as it was just before.
type Watcher func(e model.Step)

// watch creates a Watcher for one test.
type watch = func(c *model.Cluster, report model.Report) Watcher

// Check is a rule, with the ways in which a trace can show that it was broken.
type Check struct {
	Rule    finding.Rule
	Watches []watch
}

func check(rule finding.Rule, watches ...watch) Check { return Check{rule, watches} }

// each is for a check that needs no state of its own.
func each(see func(*model.Cluster, model.Report, model.Step)) watch {
	return func(c *model.Cluster, report model.Report) Watcher { return func(e model.Step) { see(c, report, e) } }
}

// unlessRecorded keeps a rule's title, which speaks of a server's state, only if that state was recorded.
// Otherwise the finding gets a title about what the server sent or returned.
func unlessRecorded(recorded bool, title string) finding.Adjustment {
	if recorded {
		title = ""
	}
	return finding.Retitle(title)
}
