package rig

// Rule is something that the Raft paper or the labs require.
type Rule struct {
	ID string
	// Source says where the rule is stated: a section of the Raft paper, or "the lab".
	Source string
	Text   string
	// Guide names the help page that explains the rule, as shown by the command labrun guide. It is
	// empty if there is none.
	Guide string
	// Advice is true if the rule is only a recommendation, which a Raft may break and still pass
	// the labs.
	Advice bool
}

var (
	electionSafety = &Rule{ID: "election-safety", Source: "§5.2, Figure 3", Guide: "votes",
		Text: "At most one leader is elected in a term."}
	termIncreases = &Rule{ID: "term-increases", Source: "Figure 2",
		Text: "A server's term never decreases."}
	stateMachineSafety = &Rule{ID: "state-machine-safety", Source: "§5.4.3, Figure 3",
		Text: "No two servers apply different commands at the same index."}
	startIndex = &Rule{ID: "start-index", Source: "the lab",
		Text: "A command is applied only if Start accepted it, and at the index that Start returned."}
	applyInOrder = &Rule{ID: "apply-in-order", Source: "§5.3, Figure 2", Guide: "applych",
		Text: "applyCh delivers the indexes in order, without a gap."}
	applyOnce = &Rule{ID: "apply-once", Source: "§5.3, Figure 2", Guide: "applych",
		Text: "applyCh delivers each index once between two restarts."}
	applyOnceAdvice = &Rule{ID: "apply-repeats", Source: "§5.3, Figure 2", Guide: "applych", Advice: true,
		Text: "applyCh delivers each index once between two restarts. This year's tests ignore a repetition."}
	snapshotAdvances = &Rule{ID: "snapshot-advances", Source: "the lab", Guide: "snapshot-meets-append",
		Text: "A snapshot on applyCh never moves the service backwards."}
	snapshotData = &Rule{ID: "snapshot-data", Source: "Figure 13",
		Text: "A snapshot on applyCh has the data and the index that a service passed to Snapshot."}
	validRPC = &Rule{ID: "valid-rpc", Source: "the lab",
		Text: "An RPC names a handler of the Raft, and has its argument and reply types, which gob can encode."}
	requestStorm = &Rule{ID: "request-storm", Source: "the lab", Advice: true,
		Text: "A server pauses between requests that make no progress."}

	// CallsReturn is the rule that calls of a Raft's methods must return. A deadlock violates it.
	CallsReturn = &Rule{ID: "calls-return", Source: "the lab", Guide: "applych",
		Text: "Make, GetState, Start and Snapshot return without waiting for other servers."}
	// Progress is the rule that a connected majority must commit new commands.
	// [Cluster.ExpectProgress] reports its violations.
	Progress = &Rule{ID: "progress", Source: "§2",
		Text: "A connected majority commits new commands, whatever happened before."}
	// NoCrash is the rule that a server must not panic or exit. A violation ends the test process,
	// so the labrun tool detects it from outside that process.
	NoCrash = &Rule{ID: "no-crash", Source: "§5.1",
		Text: "A server does not panic or exit when messages are lost, delayed or repeated, or when servers restart."}
)

// OfDelivery reports whether a single message on applyCh violates the rule, whatever the logs contain.
func (r *Rule) OfDelivery() bool {
	switch r {
	case applyInOrder, applyOnce, applyOnceAdvice, snapshotAdvances, snapshotData:
		return true
	}
	return false
}

// Invariants are the rules that are checked in every scenario.
var Invariants = []*Rule{
	electionSafety, termIncreases, stateMachineSafety, startIndex, applyInOrder, applyOnce, applyOnceAdvice,
	snapshotAdvances, snapshotData, CallsReturn, validRPC, requestStorm, Progress, NoCrash,
}
