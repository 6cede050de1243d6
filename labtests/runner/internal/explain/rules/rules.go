// Package rules checks the rules of Raft. A rule sees each event with the model as it was just
// before, and reports only what the trace proves.
package rules

import (
	"pontoon.dev/labrun/internal/explain/finding"
	"pontoon.dev/labrun/internal/explain/model"
)

// All are the rules in the paper's order. If one event violates two, the first is the more specific.
var All = []Check{
	OlderTerm, higherTerm, TermFalls, candidateFollows,
	OneVote, UpToDateLog, staleVotes, voteMajority, ElectionSafety, timerReset,
	durableReply, DurableLog,
	leaderAppendOnly, KeepMatching, AckKept, ConsistencyCheck, AppendOnce, entriesMisplaced, ConflictReplaced, ackVerified, LogMatching,
	CommitCurrentTerm, CommitMajority, commitVerified, commitForward, LeaderCompleteness,
	StartIndex, StartTerm, NoNoop, ApplyOrder, ApplyCommitted, StateMachineSafety,
	SnapshotApplied, SnapshotIndex, InstallForward, installTail, sameMembers, SelfCheck,
}

// TermsOnly are the checks that use only terms and votes. They also run when the
// indexes in messages cannot be read.
var TermsOnly = []Check{OlderTerm, higherTerm, TermFalls, OneVote, staleVotes, voteMajority, ElectionSafety, StartTerm}

// Watcher checks an event against the cluster as it was just before.
type Watcher func(e model.Step)

// Check is a rule, with a function that creates its Watcher for one test.
type Check struct {
	Rule       finding.Rule
	NewWatcher func(c *model.Cluster, report model.Report) Watcher
}
