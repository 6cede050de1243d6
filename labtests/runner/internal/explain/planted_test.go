package explain_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	"pontoon.dev/labrun/internal/overlay/replace"
	"pontoon.dev/labrun/internal/virtual"
)

// planting is a bug in the textbook Raft, as a student would make it, behind a
// switch: what is there, and what to put in its place.
type planting struct {
	name, old, buggy string
	tests            []string // in which it shows, the likeliest first
	rule             string   // that has to be named
}

var plantings = []planting{
	{"unwritten", "func (rf *Raft) Start(command interface{}) (int, int, bool) {\n", `func (rf *Raft) Start(command interface{}) (int, int, bool) {
	if planted("unwritten") {
		return -1, -1, true // as the course's skeleton
	}
`,
		[]string{"TestBasicAgree2B"}, "start-index"},
	{"vote-twice", "(rf.votedFor != -1 && rf.votedFor != args.Candidate)", `(rf.votedFor != -1 && rf.votedFor != args.Candidate && !planted("vote-twice"))`,
		[]string{"TestManyElections2A", "TestHardOldCandidates2A"}, "one-vote"},
	{"any-log", "if args.LastLogTerm < lastTerm ||", `if !planted("any-log") && args.LastLogTerm < lastTerm || !planted("any-log") &&`,
		[]string{"TestRejoin2B", "TestBackup2B"}, "up-to-date-log"},
	{"forget-vote", "rf.log, rf.snapshot = entries, snapshot\n", `rf.log, rf.snapshot = entries, snapshot
	if planted("forget-vote") {
		rf.votedFor = -1
	}
`,
		[]string{"TestHardVoteTwice2C"}, "one-vote"},
	{"cut-always", "	for i, entry := range entries {\n		index := prev + 1 + i\n", `	if planted("cut-always") {
		rf.log = append(rf.log[:prev+1-rf.base], entries...)
		rf.persist()
		return
	}
	for i, entry := range entries {
		index := prev + 1 + i
`,
		[]string{"TestUnreliableAgree2C", "TestFigure8Unreliable2C"}, "keep-matching"},
	{"commit-old-term", "|| rf.termAt(index) != rf.currentTerm {", `|| rf.termAt(index) != rf.currentTerm && !planted("commit-old-term") {`,
		[]string{"TestHardFigure8Forced2B", "TestPersist12C"}, "commit-current-term"},
	{"minority", "index := match[(len(match)-1)/2]", `index := match[(len(match)-1)/2]
	if planted("minority") {
		index = match[len(match)-1]
	}`,
		[]string{"TestBasicAgree2B", "TestFailNoAgree2B"}, "commit-majority"},
	{"log-in-memory", "rf.log = append(rf.log[:index-rf.base], entries[i:]...)\n		rf.persist()\n", `rf.log = append(rf.log[:index-rf.base], entries[i:]...)
		if !planted("log-in-memory") {
			rf.persist()
		}
`,
		[]string{"TestPersist12C", "TestPersist32C"}, "durable-log"},
	{"stale-leader", "	if term < rf.currentTerm {\n		return false\n	}\n", `	if term < rf.currentTerm && !planted("stale-leader") {
		return false
	}
`,
		[]string{"TestFailNoAgree2B", "TestRejoin2B"}, "older-term"},
	{"one-timeout", "electionTimeoutMin + time.Duration(rand.Int63n(spread))", `electionTimeoutMin + time.Duration(rand.Int63n(spread)*odds())`,
		[]string{"TestInitialElection2A", "TestManyElections2A"}, "same-timeouts"},
	{"timers", "	reply.Term = rf.currentTerm\n", `	reply.Term = rf.currentTerm
	if planted("timers") {
		rf.resetDeadline()
	}
`,
		[]string{"TestHardOldCandidates2A"}, "timer-held"},
	{"entry-by-entry", "	rf.nextIndex[peer] = next\n", `	rf.nextIndex[peer] = next
	if planted("entry-by-entry") {
		rf.nextIndex[peer] = args.PrevLogIndex
	}
`,
		[]string{"TestFigure8Unreliable2C"}, "slow-backup"},
	{"lock-held", "		rf.mu.Unlock()\n\n		for _, m := range batch {\n", `		if planted("lock-held") {
			func() {
				defer rf.mu.Unlock()
				for _, m := range batch {
					rf.applyCh <- m
				}
			}()
			continue
		}
		rf.mu.Unlock()

		for _, m := range batch {
			if planted("slow") {
				time.Sleep(900 * time.Millisecond)
			}
`,
		[]string{"TestSnapshotBasic2D"}, "call-stuck"},
	{"append-again", "func (rf *Raft) merge(prev int, entries []Entry) {\n", `func (rf *Raft) merge(prev int, entries []Entry) {
	if planted("append-again") && len(entries) > 0 {
		for i, entry := range entries {
			if index := prev + 1 + i; index <= rf.lastIndex() && rf.termAt(index) != entry.Term {
				rf.log = rf.log[:index-rf.base]
			}
		}
		rf.log = append(rf.log, entries...)
		rf.persist()
		return
	}
`,
		[]string{"TestUnreliableAgree2C"}, "append-once"},
	{"leaders-term", "		reply.ConflictTerm, reply.ConflictIndex = term, prev\n", `		if planted("leaders-term") {
			term = args.PrevLogTerm
		}
		reply.ConflictTerm, reply.ConflictIndex = term, prev
`,
		[]string{"TestRejoin2B"}, "refused-again"},
	{"no-snapshot", "Data: rf.snapshot,", `Data: saved(rf.snapshot),`,
		[]string{"TestSnapshotInstall2D"}, "starts-behind"},
	{"below-base", "	if prev < rf.base { // that part", `	if prev < rf.base && !planted("below-base") { // that part`,
		[]string{"TestSnapshotInstallUnreliable2D"}, "panic"},
	{"exits", "	rf.dropUpTo(index, rf.termAt(index), snapshot)\n", `	if planted("exits") && index > 20 {
		quit(index)
	}
	rf.dropUpTo(index, rf.termAt(index), snapshot)
`,
		[]string{"TestSnapshotInstall2D"}, "process-ends"},
}

const plantedFile = `package raft

import (
	"log"
	"os"
	"strings"
	"time"
)

// planted tells whether a bug is among those that are asked for.
func planted(name string) bool {
	return strings.Contains(","+os.Getenv("PLANTED")+",", ","+name+",")
}

func quit(index int) { log.Fatalf("%d is too much for me", index) }

func saved(snapshot []byte) []byte {
	if planted("no-snapshot") {
		return nil
	}
	return snapshot
}

// travel makes a vote request slower than the jitter of timers. Otherwise the first of the
// servers with equal timeouts usually wins, and the test passes.
func travel() {
	if planted("one-timeout") {
		time.Sleep(3 * time.Millisecond)
	}
}

func odds() int64 {
	if planted("one-timeout") {
		return 0
	}
	return 1
}
`

// Of a Raft that tells nothing of itself the right rule is named, from what
// labrpc and the harness saw.
func TestPlantedBugs(t *testing.T) {
	const handler = "func (rf *Raft) RequestVote(args *RequestVoteArgs, reply *RequestVoteReply) {\n"
	edits := []string{handler, handler + "\ttravel()\n"}
	for _, p := range plantings {
		edits = append(edits, p.old, p.buggy)
	}
	c := compile(t, textbook(t, map[string]string{"planted.go": plantedFile}, edits...), "")
	for _, p := range plantings {
		if c.program.Wall = enough; p.rule == "slow-backup" {
			c.program.Wall = time.Minute // it ends, and what is seen at its end counts
		}
		t.Run(p.name, func(t *testing.T) { c.named(t, p.tests, p.rule, "PLANTED="+p.name) })
	}
	// What ended the test comes before an older fault that did no harm.
	for _, p := range []struct{ bug, rule string }{{"below-base", "panic"}, {"exits", "process-ends"}} {
		t.Run("vote-twice,"+p.bug, func(t *testing.T) { c.hides(t, "one-vote", p.rule, "PLANTED=vote-twice,"+p.bug) })
	}
	// A test fails because of it, and everybody gets on.
	t.Run("slow", func(t *testing.T) {
		o := c.once("TestSnapshotBasic2D", "PLANTED=slow")
		if o.Verdict != virtual.Fail {
			t.Errorf("it passes, and shows nothing: %s", text(o))
		}
		for _, f := range o.found {
			if !f.Suspicion || f.Rule.ID == "call-stuck" || f.Rule.ID == "apply-stalled" {
				t.Error(text(o))
			}
		}
	})
}

// tries is how often a bug that needs luck may be missed.
const tries = 50

// enough is what tests of buggy Rafts get of wall time: some never end, and what
// they recorded until then says enough.
const enough = 5 * time.Second

// named runs tests until a rule is found broken, which has to be this one.
func (c *traced) named(t *testing.T, tests []string, rule, setting string) {
	for range passes() {
		c.namedOnce(t, tests, rule, setting)
	}
}

func (c *traced) namedOnce(t *testing.T, tests []string, rule, setting string) {
	for range tries {
		for _, test := range tests {
			o := c.once(test, setting)
			if len(o.found) == 0 {
				t.Logf("%s (%s, %s): nothing", test, o.How(), o.Why())
				continue
			}
			if f := o.found[0]; !slices.Contains(strings.Split(rule, " or "), f.Rule.ID) {
				t.Errorf("not %s, but:\n%s", rule, text(o))
			} else {
				t.Logf("%s: %s", test, f.Because)
			}
			return
		}
	}
	t.Errorf("%s is not found", rule)
}

// hides runs a test until it ends of one bug after another one has shown without doing
// harm: that one has to come last.
func (c *traced) hides(t *testing.T, older, rule, setting string) {
	for range tries {
		o := c.once("TestSnapshotInstallUnreliable2D", setting)
		last := len(o.found) - 1
		if last < 1 || o.found[last].Rule.ID != older || !o.found[last].Harmless {
			continue
		}
		if o.found[0].Rule.ID != rule {
			t.Errorf("not %s, but:\n%s", rule, text(o))
		}
		return
	}
	t.Errorf("%s never comes last", older)
}

// The textbook Raft is right: nothing is to be found.
func TestTextbookIsClean(t *testing.T) {
	compile(t, textbook(t, nil), "", some()...).clean()
}

// So is Pontoon.
func TestPontoonIsClean(t *testing.T) {
	compile(t, replace.Raft{}, "", some()...).clean()
}
