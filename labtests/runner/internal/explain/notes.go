package explain

// ends are what explains the end of a test by itself, whatever happened before: the
// rules that were broken until then are told after them.
var ends = []note{callStuck, emptySnapshot, nextIndexCompacted, lastAppliedCompacted, goneIndex}

// notes are what may be wrong with a test that failed although no rule broke that can
// have led to it: the more special ones first. A rule may stand there twice, with the
// stronger evidence further ahead.
var notes = []note{
	callStuck, nextIndexCompacted, lastAppliedCompacted, entriesNotStored, panicked, processEnds, appliedOnArrival,
	snapshotResent, snapshotEndRejected, startRejected, refusedStorm, storm, lastLogWrong,
	voteRefused, votesUnused, leaderStands, startsBehind, sameTimeouts, repairInterrupted, slowBackup, timerHeld, timerEarly, splitVotes, noHeartbeats, timerHeldLong, noLeader,
	manyRPCs, refusedAgain, commitStalled, leftBehind, applyStalled, deposedStart,
}

// ofServices are what may trouble a cluster that no test looks at.
var ofServices = []note{leaderLost}

// faint are worth a word only if there is nothing else.
var faint = []note{slowBackupOnce}
