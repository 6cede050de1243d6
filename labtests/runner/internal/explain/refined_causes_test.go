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
	deliversEntry = seen + "20 0 propose ok t1 i1 =x\n21 0>1 append t1 e1/1 : yes t1\n22 0 receive i1 ={Term:1}"
	grows         = seen + "15 0 save l500\n20 0 enter Snapshot i49 l1\nSAVE\n20 0 leave Snapshot l1\n30 0 save l2100"
	tooLarge      = "\n- failure Log size too large\n- end fail"
	forgetsTerm   = seen + "19 0>1 ask t8 : yes t8\n20 0>1 append t8 : yes t8\nSAVE\n30 1 kill\n31 1 make\n900 1>2 ask t1 L2 : no t1"
	silentLeader  = "servers 3\n10 0>1 ask t1 : yes t1\n300 0 state t1 leader\n"
	// Start appends on a follower too.
	appendsAsFollower = "servers 3\n1 0 propose\n1 1 propose\n2 0 propose\n2 1 propose\n10 0>1 ask t1 i2/1 : yes t1\n20 0 propose ok t1 i3\n"
	sentSnapshot      = seen + "20 0>2 append t1 e9/1 : yes t1\n21 0 enter Snapshot i4 l1\n21 0 leave Snapshot l1\n22 0 enter Snapshot i9 l2\n22 0 leave Snapshot l2\n30 0>1 install t1 i9/1 : yes t1\n30 1 receive snap "
	// Server 1 has two entries, and handles an older request with one.
	shrinks = threeEntries + `
		21 0>1 #1 append t1 e1/1
		21 0>1 append t1 e2/1 : yes t1
		21 1 save l126
		22 0>1 #1 handle
		22 1 save l106
		22 0>1 #1 yes t1
		22 0>1 #1 return`
	sendsEmpty = seen + `
		20 0 save l100 snap i0/80
		21 0 save l120 snap
		22 0>1 install t1 i9/1 : yes t1
		22 1 receive snap i9 empty
	`
)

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
	{"command-changed", "delivered {Term:1} at that index", printedRun{script: deliversEntry + failed}, scripts(
		replace(deliversEntry, "{Term:1}", "x")+failed,
		replace(deliversEntry, "22 0", "22 1>2 ask t2 i1/1 : yes t2\n22 1>0 append t2 e1/2 : yes t2\n22 0")+failed,
	)},
	{"append-once", "snapshot up to index 3", printedRun{script: reapplies("i3", 4) + failed}, scripts(reapplies("i0", 4) + failed)},
	{"commit-stalled", "index 2 from 1 of its 2 followers", printedRun{script: needsAll + failed}, nil},
	{"extra-entries", "they end at index 2", printedRun{script: replace(shifted, "22 1 receive i1 d2 =<nil>", "") + failed}, scripts(
		replace(shifted, "e2/1", "e1/1")+failed,
		replace(shifted, "20 0 propose", "19 0>1 append t1 e1/1 : yes t1\n20 0 propose")+failed, // it has a no-op
	)},
	{"extra-entries", "they end at index 4", printedRun{script: appendsAsFollower + "21 0>1 append t1 i2/1 e2/1 : yes t1" + failed}, nil},
	{"no-noop", "too high by 2, which is how often", printedRun{script: appendsAsFollower + failsWith("got index 3 but expected 1")}, scripts(
		replace(appendsAsFollower, "i3", "i2") + failsWith("got index 2 but expected 1"),
	)},
	{"start-term", "Start returned term 1 and true", printedRun{script: newLeader + "500 1 enter Start l1\n500 1 propose ok t1 i2 l1" + failsWith("term changed too often")}, scripts(
		newLeader + "500 1 enter Start l1\n500 1 propose ok t2 i2 l1" + failsWith("term changed too often"),
	)},
	{"start-term", "never asked for votes in term 2", printedRun{script: seen + "20 0 propose ok t2 i1\n1500 0 state t1 leader" + failsWith("term changed too often")}, nil},
	{"apply-committed", "had received a vote at 0.4000 s", printedRun{script: threeEntries + "400 0>1 ask t2 i3/1 : yes t2\n400 0 receive i1" + failed}, scripts(
		threeEntries + "400 0>1 ask t2 i3/1 : yes t2\n400 0>1 append t2 : yes t2\n401 0 propose ok t2 i4\n402 0 receive i4" + failed,
	)},
	{"apply-committed", "No successful reply had reached it since Start", printedRun{script: seen + "20 0 enter Start l1\n20 0 receive i1\n20 0 propose ok t1 i1 l1" + failed}, nil},
	{"keep-matching", "shrank from 126 to 106 bytes", printedRun{script: shrinks + failed}, scripts(
		replace(shrinks, "l106", "l124")+outOfRangeFailure,
		replace(shrinks, "22 1 save", "22 1 enter Snapshot i1 l1\n22 1 save")+outOfRangeFailure,
		replace(shrinks, "e1/1", "e3/1")+outOfRangeFailure,
	)},
	{"snapshot-index", "up to index 9 (0.0300 s), and then delivered one with SnapshotIndex 8", printedRun{script: sentSnapshot + "i8" + failed}, scripts(
		sentSnapshot+"i9"+failed, sentSnapshot+"i4"+failed,
	)},
	{"snapshot-index", "belongs to another index", printedRun{script: sentSnapshot + "i4" + failsWith("server 1 snapshot doesn't match m.SnapshotIndex")}, nil},
	{"no-heartbeats", "sent it nothing for 358ms", printedRun{script: silentLeader + "368 1>2 ask t2 : yes t2\n369 1 state t2 leader" + failsWith("servers disagree on term")}, scripts(
		silentLeader + "300 0>1 append t1 : yes t1\n368 1>2 ask t2 : yes t2" + failsWith("servers disagree on term"),
	)},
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
	{"vote-refused", "newer but shorter", printedRun{script: longerLog + failed}, scripts(
		replace(longerLog, "2000 1>0", "500 1>0 append? t2 : yes t2\n2000 1>0") + failed, // it may have entries of term 2
	)},
	{"log-not-compacted", "persisted no snapshot", printedRun{script: replace(grows, "SAVE", "") + tooLarge}, scripts(
		replace(grows, "SAVE", "20 0 save l500 snap i0/80") + tooLarge,
	)},
	{"log-not-compacted", "contain the data of its snapshot", printedRun{script: replace(grows, "SAVE", "") + " embedded" + tooLarge}, scripts(
		replace(grows, "SAVE", "") + tooLarge,
	)},
	{"log-not-compacted", "at least 504 ever since", printedRun{script: replace(grows, "SAVE", "20 0 save l504 snap i0/80") + tooLarge}, scripts(
		replace(grows, "SAVE", "20 0 save l90 snap i0/80") + tooLarge,
	)},
	{"log-not-compacted", "at least 450 ever since", printedRun{script: replace(grows, "SAVE", "20 0 save l450 snap i0/80\n20 0 receive i50") + tooLarge}, scripts(
		replace(grows, "SAVE", "20 0 save l90 snap i0/80\n20 0 receive i50") + tooLarge,
	)},
	{"term-falls", "persisted its state (0.0210 s) and then restarted", printedRun{script: replace(forgetsTerm, "SAVE", "21 1 save l90") + failed}, scripts(
		replace(forgetsTerm, "SAVE", "")+failed,
		replace(forgetsTerm, "SAVE", "", "31 1 make", "30 1 save l90\n31 1 make")+failed, // too late to count
		replace(forgetsTerm, "SAVE", "30 1 save l90")+failed,                             // at the instant of the kill
	)},
	{"starts-behind", "erased", printedRun{script: sendsEmpty + failed}, scripts(replace(sendsEmpty, "l120 snap", "l120") + failed)},
}

func TestGuessesAreNotHeadlines(t *testing.T) {
	for absent, script := range map[string]string{
		"commit-majority":   exclusive + "22 0>1 append t1 i1/1 c2 : yes t1" + failed,
		"conflict-replaced": shifted + failed,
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
