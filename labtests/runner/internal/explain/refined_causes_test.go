package explain

import (
	"fmt"
	"testing"
)

const (
	// The request starts one entry too early, so the follower applies the leader's dummy entry.
	shifted = seen + `
		20 0 propose ok t1 i1 =x
		21 0>2 append t1 e2/1 : yes t1
		21 0 receive i1 d1 =x
		22 0>1 append t1 e2/1 c1 : yes t1
		22 1 receive i1 d2 =<nil>
	`
	// Server 0 keeps an uncommitted entry of term 1. Server 1 commits another one at its index.
	forked = seen + `
		20 0 propose ok t1 i1 =x
		400 1>2 ask t2 : yes t2
		401 1 propose ok t2 i1 =y
		402 1>2 append t2 e1/2 : yes t2
		402 1 receive i1 d2 =y
	`
	appliesOld = "\n501 0 receive i1 d1 =x"
	misplaced  = forked + "403 1 propose ok t2 i2 =z\n404 1>2 append t2 i1/2 e1/2 : yes t2\n500 1>0 append t2 e2/2 c2 : yes t2\n501 0 receive i1 d3 =z"
	// The entries of these requests are encoded as bytes.
	appliesEarly = `
		servers 5
		10 0>1 ask t1 : yes t1
		10 0>2 ask t1 : yes t1
		20 0 propose ok t1 i1
		21 0>1 append? t1 : yes t1
		22 1 receive i1
	`
	noMajority = "\n- failure 1 committed but no majority\n- end fail"
	// Server 0 has the longer log, and server 1 the newer one.
	longerLog = `
		servers 3
		10 0>1 ask t1 : yes t1
		12 0>1 append? t1 : yes t1
		20 0 propose ok t1 i4
		20 0 propose ok t1 i1
		400 1>2 ask t2 : yes t2
		401 1 propose ok t2 i1
		402 1>2 append? t2 : yes t2
		2000 1>0 ask t3 i1/2 : no t3
		2400 1>0 ask t4 i1/2 : no t4
		2800 1>0 ask t5 i1/2 : no t5
	`
	threeEntries = seen + `
		20 0 propose ok t1 i1
		20 0 propose ok t1 i3
	`
	newLeader = threeEntries + `
		400 1>2 ask t2 : yes t2
		401 1 propose ok t2 i1
		402 1>2 append t2 e1/2 : yes t2
	`
	hasThree     = threeEntries + "21 0>1 append t1 e3/1 : yes t1\n"
	rejectsOlder = hasThree + "22 0>1 append t1 i2/1 : no t1\n"
	// This Raft's leaderCommit is the first index that is not committed.
	exclusive = `
		servers 3
		10 0>1 ask t1 : yes t1
		12 0>1 append t1 c1 : yes t1
		20 0 propose ok t1 i1
		21 0>1 append t1 e1/1 c1 : yes t1
		21 0>2 append t1 e1/1 c1 : yes t1
	`
	// Index 1 is committed after both followers have it. Only one follower gets index 2.
	needsAll = seen + `
		20 0 propose ok t1 i1
		21 0>1 append t1 e1/1 : yes t1
		22 0>2 append t1 e1/1 : yes t1
		23 0>1 append t1 i1/1 c1 : yes t1
		23 0 receive i1
		23 1 receive i1
		30 0 propose ok t1 i2
		31 0>1 append t1 i1/1 e1/1 c1 : yes t1
		2000 0>1 append t1 i2/1 c1 : yes t1
	`
	learnsCommit = "30 0>1 append t1 i1/1 e1/1 c2 : yes t1"
	nilFailure   = "\n- failure panic: runtime error: nil pointer dereference at raft/raft.go:64"
	grows        = seen + "15 0 save l500\n20 0 enter Snapshot i49 l1\nSAVE\n20 0 leave Snapshot l1\n30 0 save l2100"
	tooLarge     = "\n- failure Log size too large\n- end fail"
	forgetsTerm  = seen + "19 0>1 ask t8 : yes t8\n20 0>1 append t8 : yes t8\nSAVE\n30 1 kill\n31 1 make\n900 1>2 ask t1 L2 : no t1"
	sendsEmpty   = seen + `
		20 0 save l100 snap i0/80
		21 0 save l120 snap
		22 0>1 install t1 i9/1 : yes t1
		22 1 receive snap i9 empty
	`
)

var nilInApplier = stack("runtime error: nil pointer dereference", "raft.(*Raft).applier", "raft/raft.go:64")

// reapplies has a server that takes a snapshot, and applies its first command again at a later index.
func reapplies(snapshot string, index int) string {
	script := seen + "20 0 propose ok t1 i1 =x\n20 0 propose ok t1 i9\n21 0>1 append t1 e9/1 : yes t1\n22 0 receive i1 d1 =x\n"
	for i := 2; i < index; i++ {
		script += fmt.Sprintf("22 0 receive i%d\n", i)
	}
	return script + fmt.Sprintf("23 0 enter Snapshot %s l1\n23 0 leave Snapshot l1\n24 0 receive i%d d1 =x", snapshot, index)
}

func scripts(all ...string) []printedRun {
	runs := make([]printedRun, len(all))
	for i, script := range all {
		runs[i].script = script
	}
	return runs
}

// refinedCauses tell apart faults that have the same effect.
var refinedCauses = []raftCause{
	{"entries-shifted", "the leader's log ends at index 1", printedRun{script: shifted + failed}, scripts(
		replace(replace(shifted, "e2/1", "e1/1"), "e2/1", "e1/1")+failed,
		replace(shifted, "=<nil>", "=z")+failed,
	)},
	{"append-once", "kept the wrong part", printedRun{script: reapplies("i3", 4) + failed}, scripts(reapplies("i3", 7)+failed, reapplies("i1", 4)+failed)},
	{"append-once", "kept the entry at its own index", printedRun{script: reapplies("i1", 2) + failed}, scripts(reapplies("i3", 4) + failed)},
	{"conflict-replaced", "before the prevLogIndex check",
		printedRun{script: forked + "499 1>0 append t2 i1/2 c1 : no t2\n500 1>0 append t2 e1/2 c1 : yes t2" + appliesOld + failed},
		scripts(forked + "500 1>0 append t2 e1/2 c1 : yes t2" + appliesOld + failed)},
	{"panic", "The index was -4.", printedRun{seen + outOfRangeFailure, inSender}, scripts(seen + outOfRangeFailure)},
	{"entries-misplaced", "Start returned index 2 for that command", printedRun{script: misplaced + failed}, scripts(
		replace(misplaced, "d3 =z", "d1 =x")+failed, // its old entry
		replace(misplaced, "e2/2 c2 : yes", "e2/2 c2 : no")+failed,
	)},
	{"commit-verified", "rejected that request", printedRun{script: forked + "500 1>0 append t2 i1/2 c1 : no t2" + appliesOld + failed}, scripts(
		forked+"500 1>0 append t2 i1/2 c1 : no t2"+replace(appliesOld, "d1 =x", "d2 =y")+failed,
		forked+"500 1>0 append t2 e1/2 c1 : yes t2"+appliesOld+failed,
	)},
	{"commit-verified", "covered only up to index 0", printedRun{script: forked + "500 1>0 append t2 c1 : yes t2" + appliesOld + failed}, scripts(
		forked+"500 1>0 append t2 c1 : yes t2"+replace(appliesOld, "d1 =x", "d2 =y")+failed,
		forked+"500 1>0 append t2 e1/2 c1 : yes t2"+appliesOld+failed,
	)},
	{"applied-on-arrival", "highest leaderCommit that it had received was 0", printedRun{script: appliesEarly + noMajority}, scripts(
		replace(appliesEarly, "append? t1", "append? t1 c1")+noMajority,
		replace(appliesEarly, "22 1", "22 0")+noMajority,
		appliesEarly+failed,
	)},
	{"vote-refused", "longer but older", printedRun{script: longerLog + failed}, scripts(
		replace(longerLog, "2000 1>0", "500 1>0 append? t2 : yes t2\n2000 1>0") + failed, // it may have entries of term 2
	)},
	{"start-rejected", "Its log was longer", printedRun{script: newLeader + repeated(7, "T 1>0 append t2 e1/2 : no t2") + failed}, scripts(
		newLeader+repeated(7, "T 1>0 append t2 i1/2 : no t2")+failed,
		newLeader+repeated(7, "T 1>0 append t2 e1/2 : no t2")+"\n2000 1>0 append t2 e1/2 : yes t2"+failed,
		newLeader+"403 0 enter Snapshot i1 l9\n403 0 leave Snapshot l9"+repeated(7, "T 1>0 append t2 e1/2 : no t2")+failed,
	)},
	{"start-rejected", "only the last 2",
		printedRun{script: hasThree + "22 0>1 append t1 e1/1 : no t1" + repeated(7, "T 0>1 append t1 e2/1 : no t1") + failed}, scripts(
			hasThree + repeated(7, "T 0>1 append t1 e2/1 : no t1") + failed, // the size of a batch may be limited
		)},
	{"ack-kept", "so it still had that entry", printedRun{script: rejectsOlder + "23 0>1 append t1 i2/1 e1/1 : yes t1" + failed}, scripts(
		rejectsOlder+"23 0>1 append t1 i1/1 e2/1 : yes t1"+failed, rejectsOlder+failed,
	)},
	{"commit-stalled", "Every server had acknowledged", printedRun{script: exclusive + "2000 0>1 append t1 i1/1 c1 : yes t1" + failed}, scripts(needsAll + failed)},
	{"commit-stalled", "only after 2 followers", printedRun{script: needsAll + failed}, scripts(
		replace(needsAll, "22 0>2 append t1 e1/1 : yes t1", "") + failed,
	)},
	{"last-applied-compacted", "restarted with a snapshot up to index 1", printedRun{compacted + ownSnapshot + restarts + learnsCommit + nilFailure, nilInApplier}, []printedRun{
		{compacted + ownSnapshot + learnsCommit + nilFailure, nilInApplier},
		{compacted + restarts + learnsCommit + nilFailure, nilInApplier},
		{compacted + ownSnapshot + restarts + learnsCommit + "\n30 1 receive i2" + nilFailure, nilInApplier},
		{compacted + ownSnapshot + restarts + learnsCommit + nilFailure, replace(nilInApplier, "applier", "ticker")},
		{compacted + ownSnapshot + restarts + learnsCommit + outOfRangeFailure, inApplier},
	}},
	{"log-not-compacted", "never persisted a snapshot", printedRun{script: replace(grows, "SAVE", "") + tooLarge}, scripts(
		replace(grows, "SAVE", "20 0 save l500 snap i0/80") + tooLarge,
	)},
	{"log-not-compacted", "saved inside the Raft state", printedRun{script: replace(grows, "SAVE", "") + " embedded" + tooLarge}, scripts(
		replace(grows, "SAVE", "") + tooLarge,
	)},
	{"log-not-compacted", "did not shrink", printedRun{script: replace(grows, "SAVE", "20 0 save l504 snap i0/80") + tooLarge}, scripts(
		replace(grows, "SAVE", "20 0 save l90 snap i0/80") + tooLarge,
	)},
	{"log-not-compacted", "keep the entries after", printedRun{script: replace(grows, "SAVE", "20 0 save l450 snap i0/80\n20 0 receive i50") + tooLarge}, scripts(
		replace(grows, "SAVE", "20 0 save l90 snap i0/80\n20 0 receive i50") + tooLarge,
	)},
	{"term-falls", "in the same order", printedRun{script: replace(forgetsTerm, "SAVE", "21 1 save l90") + failed}, scripts(
		replace(forgetsTerm, "SAVE", "")+failed,
		replace(forgetsTerm, "SAVE", "", "31 1 make", "30 1 save l90\n31 1 make")+failed, // too late to count
	)},
	{"starts-behind", "erased", printedRun{script: sendsEmpty + failed}, scripts(replace(sendsEmpty, "l120 snap", "l120") + failed)},
}

func TestGuessesAreNotHeadlines(t *testing.T) {
	const deposed = seen + "20 1>2 ask t2 : yes t2\n21 1>2 append t2 : yes t2\n30 0 propose ok t1 i1\n"
	for absent, script := range map[string]string{
		"commit-majority":   exclusive + "22 0>1 append t1 i1/1 c2 : yes t1" + failed,
		"conflict-replaced": shifted + failed,
		"deposed-start":     deposed + "2100 0 propose" + failed, // the test tried again
		// No leader of a later term exists whose entries the request could replace.
		"older-term": seen + "400 1>2 #1 ask t4\n500 0>1 append t1 : yes t1\n3000 0>2 append t1 : yes t1" + failed,
	} {
		for _, f := range Of(parse(t, script)) {
			if f.Rule.ID == absent && !f.Harmless {
				t.Errorf("%s: %s", absent, f.Because)
			}
		}
	}
}
