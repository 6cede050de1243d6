package explain_test

import (
	"reflect"
	"regexp"
	"strings"
	"testing"
	"time"

	"pontoon.dev/go-shim/trace"

	"pontoon.dev/labrun/internal/explain"
	"pontoon.dev/labrun/internal/passes/failure"
	"pontoon.dev/labrun/internal/virtual"
)

// lockedTwice has no room for a return between the two lines.
const lockedTwice = `takes a lock, at [^,]* the same goroutine locks it again, at raft.go:\d+ `

// linePlantings are bugs in the textbook Raft, each with a pattern of what must be printed about it.
var linePlantings = []struct{ name, old, buggy, test, want string }{
	{"commit-on-election", "	go rf.heartbeats(rf.currentTerm)\n", `	if planted("commit-on-election") {
		rf.commitIndex = rf.lastIndex()
		rf.applyCond.Broadcast()
	}
	go rf.heartbeats(rf.currentTerm)
`, "TestFigure8Unreliable2C", `apply-committed.*commitIndex from \d+ to \d+, at election.go:[\d,]+ lead < election.go:\d+ askForVote.* on applyCh, at raft.go:\d+ applier`},
	{"truncate", "	rf.merge(prev, entries)\n", `	if planted("truncate") {
		rf.log = rf.log[:prev+1-rf.base]
	}
	rf.merge(prev, entries)
`, "TestUnreliableAgree2C", `calls Raft.AppendEntries on server \d, at append.go:\d+ send.func1.*sets len\(log\) from \d+ to \d+ [^:]*: term \d+\), at append.go:\d+ AppendEntries`},
	{"lock-kept", "func (rf *Raft) Start(command interface{}) (int, int, bool) {\n", `func (rf *Raft) Start(command interface{}) (int, int, bool) {
	if planted("lock-kept") {
		rf.mu.Lock()
		return -1, -1, false
	}
	if planted("never-starts") {
		rf.mu.Lock()
		switch rf.votedFor = 70; { // no call is inserted for this write
		}
		rf.mu.Unlock()
		return -1, -1, false
	}
	if planted("unregistered") {
		command = struct{ N int }{1}
	}
	if planted("lock-in-return") {
		rf.inReturn()
	}
	if planted("lock-in-defer") {
		rf.inDefer()
	}
	if planted("lock-in-recursion") {
		rf.recurse()
	}
	for planted("kept-in-loop") {
		rf.keep()
	}
	if planted("rwmutex") {
		var mu sync.RWMutex
		mu.RLock()
		mu.Lock()
	}
`, "TestBasicAgree2B", `Cause: .*lock-held.*takes a lock, at raft.go:\d+ Start it returns without unlocking, at raft.go:\d+ Start.*waits for it, at election.go:\d+ ticker`},
	{"lock-in-return", "func (rf *Raft) killed() bool {\n", `func (rf *Raft) peek() bool {
	rf.mu.Lock()
	defer rf.mu.Unlock()
	return true
}

func (rf *Raft) inReturn() bool {
	rf.mu.Lock()
	defer rf.mu.Unlock()
	return rf.me < 0 ||
		rf.peek()
}

func (rf *Raft) inDefer() {
	rf.mu.Lock()
	defer rf.mu.Unlock()
	for range rf.peers { // a defer in a loop runs at the closing brace
		defer rf.peek()
	}
	if rf.me >= 0 {
		return
	}
}

func (rf *Raft) recurse() bool {
	rf.mu.Lock()
	defer rf.mu.Unlock()
	return rf.recurse()
}

func (rf *Raft) keep() { rf.mu.Lock() }

func (rf *Raft) killed() bool {
`, "TestBasicAgree2B", lockedTwice + `peek < raft.go:\d+ inReturn`},
	{"lock-in-defer", "", "", "TestBasicAgree2B", lockedTwice + `peek < raft.go:\d+ inDefer`},
	{"lock-in-recursion", "", "", "TestBasicAgree2B", lockedTwice + `recurse`},
	{"kept-in-loop", "", "", "TestBasicAgree2B", `returns without unlocking, at raft.go:\d+ keep[^,]* the same goroutine locks it again`},
	{"rwmutex", "", "", "TestBasicAgree2B", lockedTwice + `Start`},
	{"never-starts", "", "", "TestBasicAgree2B", `No explanation found.*last state.*server \d: currentTerm = 1 \[election.go:\d+ campaign\], role = leader \[election.go:\d+ lead\], votedFor = 70,`},
	{"unregistered", "", "", "TestBasicAgree2B", `on server \d at.*gob complained: [\d.]+ s: "gob: type not registered[^"]*", at raft.go:\d+ persist < raft.go:\d+ Start`},
	{"lock-twice", "	rf.role = leader\n", `	if planted("lock-twice") {
		rf.GetState()
	}
	if planted("nil-map") && rf.me >= 0 {
		map[int]int(nil)[0] = 1
	}
	rf.role = leader
`, "TestInitialElection2A", `takes a lock, at election.go:\d+ askForVote[^,]* the same goroutine locks it again, at raft.go:\d+ GetState < election.go:\d+ lead`},
	{"nil-map", "", "", "TestInitialElection2A", `process-ends.* on server (\d) at .* server \d ends the process, at election.go:\d+ lead`},
	{"held-at-send", "		rf.mu.Unlock()\n\n		for _, m := range batch {\n", `		for planted("held-at-send") && len(batch) > 0 {
			rf.applyCh <- batch[0]
			batch = batch[1:]
		}
		rf.mu.Unlock()

		for _, m := range batch {
`, "TestSnapshotBasic2D", `that goroutine is at raft.go:\d+ applier \(chan send on applyCh\).*waits for it, at snapshot.go:\d+ Snapshot`},
	{"no-method", "	var reply RequestVoteReply\n", `	var reply RequestVoteReply
	if planted("no-method") {
		rf.peers[peer].Call("Raft.Vote", &args, &reply)
	}
	if planted("used-reply") {
		reply.Granted, reply.Term = true, 1000
		rf.peers[peer].Call("Raft.RequestVote", &args, &reply)
		return
	}
`, "TestInitialElection2A", `calls Raft.Vote on server \d, at election.go:\d+ askForVote`},
	{"used-reply", "", "", "TestInitialElection2A", `labgob warning[^"]*", at election.go:\d+ askForVote < go at election.go:\d+ campaign`},
	{"forgets-vote", "	rf.votedFor = args.Candidate\n", `	rf.votedFor = args.Candidate
	if planted("forgets-vote") {
		defer func() { rf.votedFor = -1 }()
	}
`, "TestManyElections2A", `one-vote.*At [\d.]+ s, votedFor changed from \d to -1 at election.go:\d+ RequestVote.func`},
	{"rejects-vote", "	reply.Term = rf.currentTerm\n", `	reply.Term = rf.currentTerm
	if planted("rejects-vote") && args.LastLogIndex <= rf.lastIndex() {
		return
	}
`, "TestInitialElection2A", `vote-refused.*finds .planted\("rejects-vote"\) && args.LastLogIndex <= rf.lastIndex\(\). true, with args.LastLogIndex = 0, at election.go:\d+ RequestVote`},
	{"holder-ends", "", "", "TestBasicAgree2B", `takes a lock, at election.go:\d+ ticker.func1 .*that goroutine has ended`},
	{"no-unit", "		time.Sleep(wait)\n", `		if planted("holder-ends") && rf.me == 0 {
			go func() { rf.mu.Lock() }()
		}
		if planted("no-unit") {
			time.Sleep(10)
		}
		time.Sleep(wait)
`, "TestInitialElection2A", `note: election.go:\d+ sleeps for less than 10µs`},
}

// The patterns above name the textbook's functions and their callers, so these bugs cannot share a build
// with those of package planted, which moves code into other functions.
const plantedFile = `package raft

import "os"

func planted(name string) bool { return os.Getenv("PLANTED") == name }
`

func TestLinesAreShownAndChangeNothing(t *testing.T) {
	var edits []string
	for _, p := range linePlantings {
		if p.old != "" {
			edits = append(edits, p.old, p.buggy)
		}
	}
	c := compile(t, textbook(t, map[string]string{"planted.go": plantedFile}, edits...), "")
	c.program.Limit = 20 * time.Second // of virtual time, for the tests that hang
	run := func(t *testing.T, test, bug string) outcome {
		settings := append(virtual.Seed(1), "PLANTED="+bug)
		without, with := c.in(t).once(test, settings...), c.in(t).once(test, append(settings, trace.LinesEnv+"=1")...)
		if without.Verdict != with.Verdict || !reflect.DeepEqual(without.trace.Events, with.trace.Events) || len(without.trace.Lines) > 0 || len(with.trace.Lines) == 0 {
			t.Errorf("without lines: %s, %d events, %d lines; with them: %s, %d events, %d lines",
				without.How(), len(without.trace.Events), len(without.trace.Lines), with.How(), len(with.trace.Events), len(with.trace.Lines))
		}
		return with
	}
	for _, p := range linePlantings {
		t.Run(p.name, func(t *testing.T) {
			o := run(t, p.test, p.name)
			if last := &o.trace.Events[len(o.trace.Events)-1]; last.Kind == trace.Failure {
				last.Text = failure.Fold(&o.Outcome, "").Text // as labrun test records it
			}
			o.found = explain.WithOutput(o.trace, string(o.Output))
			got := text(o) + " note: " + strings.Join(o.Notes, " ")
			if t.Log(got); !regexp.MustCompile(p.want).MatchString(strings.Join(strings.Fields(got), " ")) {
				t.Errorf("the text does not match %s", p.want)
			}
		})
	}
	t.Run("correct", func(t *testing.T) {
		o := run(t, "TestSnapshotAllCrash2D", "")
		for _, l := range o.trace.Lines {
			if l.Kind > trace.LineAssign && l.Kind != trace.LineDelay && (l.Kind != trace.LineGuard || l.Call == 0) || l.Stack == "" {
				t.Fatalf("a correct Raft has the line %+v", l)
			}
		}
		if len(o.Notes) > 0 {
			t.Errorf("notes: %q", o.Notes)
		}
	})
}
