package explain

// Pages that explain what a rule is about; a test of package main sees that they
// are there.
const (
	pageTimers    = "docs/guide/timers.md"
	pageVotes     = "docs/guide/votes.md"
	pageOutdated  = "docs/guide/outdated-append.md"
	pageFigure8   = "docs/guide/figure-8.md"
	pageBackingUp = "docs/guide/backing-up.md"
	pageIsolated  = "docs/guide/isolated-server.md"
	pageSnapshots = "docs/guide/snapshot-meets-append.md"
	pageServices  = "docs/guide/services.md"
	pageNoop      = "docs/guide/no-op.md"
	pageApplies   = "docs/guide/applych.md"
)

// checks are the rules, in the paper's order. Of two that one event breaks, the
// first is named: it says more.
var checks = []check{
	olderTerm, higherTerm, termFalls, candidateFollows,
	oneVote, upToDateLog, staleVotes, voteMajority, electionSafety, timerReset,
	durableAnswer, durableLog,
	leaderAppendOnly, keepMatching, ackKept, consistencyCheck, entriesShifted, appendOnce, entriesMisplaced, conflictReplaced, ackVerified, logMatching,
	commitCurrentTerm, commitMajority, commitVerified, commitForward, leaderCompleteness,
	startIndex, noNoop, applyOrder, applyCommitted, stateMachineSafety,
	snapshotApplied, installForward, installTail, sameMembers, selfCheck,
}

// termChecks are the checks that use only terms and votes. They also run when the
// indexes in messages cannot be read.
var termChecks = []check{olderTerm, higherTerm, termFalls, oneVote, staleVotes, voteMajority, electionSafety}
