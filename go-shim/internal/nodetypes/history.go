package nodetypes

import "fmt"

// Position is the place of an entry in a cluster's log.
type Position struct{ Index, Term uint64 }

// String has the form that the manual tells an operator to compare.
func (p Position) String() string { return fmt.Sprintf("entry %d of term %d", p.Index, p.Term) }

// History says how far a log has the clients' writes. A restore or a recovery appends entries in a new term, which
// would make a stale log look later than one with more writes. So Last stays before those entries, and before all
// others, until a command follows. The other entries do count, because a no-op can commit the commands before it.
type History struct {
	Last Position
	// Recovered was Last at the latest restore or recovery. It is zero if the log shows none.
	Recovered Position
	// Servers has the members at Last, if they are known. No cluster ID from before a recovery is stored, and a snapshot
	// hides the recovery. So an operator tells by them whether two positions belong to one cluster.
	Servers []uint64
}

// EndsAtRecovery reports whether no command has followed a restore or a recovery.
func (h History) EndsAtRecovery() bool { return h.Recovered.Index > 0 && h.Last == h.Recovered }

// RecoveryNote returns a sentence that says with which others Last can be compared, or "" if there was no recovery.
func (h History) RecoveryNote() string {
	switch {
	case h.EndsAtRecovery() && len(h.Servers) > 1:
		return fmt.Sprintf("It was recovered at %v and has no later write. See docs/recover.md#compare-directories.", h.Recovered)
	case h.EndsAtRecovery():
		return fmt.Sprintf("It was imported, restored or recovered at %v and has no later write. That entry belongs to the cluster "+
			"that it came from, which this server cannot name.", h.Recovered)
	case h.Recovered.Index > 0:
		return fmt.Sprintf("It was imported, restored or recovered at %v and has later writes, so compare it only with its own cluster.", h.Recovered)
	default:
		return ""
	}
}
