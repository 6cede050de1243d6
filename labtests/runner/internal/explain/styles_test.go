package explain_test

import (
	"os"
	"regexp"
	"strings"
	"testing"
)

// styles are other ways to write a Raft that is right, see testdata/styles.go.
var styles = []string{
	"from-0", "from-0-late", "from-0-bare", "from-0-counts", "empty-is-minus-1",
	"next-heartbeat", "batches", "fifty-entries", "caps-commit", "one-call-a-peer",
	"gives-up-150ms", "gives-up-40ms", "reads-late", "asks-twice", "int32", "pings", "pre-votes", "asks-itself",
	"bare-heartbeats", "nods-at-heartbeats", "refuses-outdated",
	"ticks-10ms", "slow-timers", "steps-down", "dies-late", "snapshot-again",
}

// styled are the places in the textbook Raft where styles differ.
var styled = []string{
	"		Entries: rf.from(prev + 1), LeaderCommit: rf.commitIndex,\n	}\n", "		Entries: rf.from(prev + 1), LeaderCommit: rf.commitIndex,\n	}\n	rf.shape(peer, args)\n",
	`rf.peers[peer].Call("Raft.AppendEntries", args, &reply)`, `rf.call(peer, "Raft.AppendEntries", args, &reply)`,
	`rf.peers[peer].Call("Raft.RequestVote", &args, &reply)`, `rf.call(peer, "Raft.RequestVote", &args, &reply)`,
	`rf.peers[peer].Call("Raft.InstallSnapshot", args, &reply)`, `rf.call(peer, "Raft.InstallSnapshot", args, &reply)`,
	"reply *AppendEntriesReply) {\n	rf.mu.Lock()\n	defer rf.mu.Unlock()\n", "reply *AppendEntriesReply) {\n	if rf.readAppend(args, reply) {\n		return\n	}\n	rf.mu.Lock()\n	defer rf.mu.Unlock()\n	defer nods(args, reply)\n",
	"RequestVote(args *RequestVoteArgs, reply *RequestVoteReply) {\n", "RequestVote(args *RequestVoteArgs, reply *RequestVoteReply) {\n	readVote(args)\n",
	"reply *InstallSnapshotReply) {\n	rf.mu.Lock()\n", "reply *InstallSnapshotReply) {\n	readSnapshot(args)\n	rf.mu.Lock()\n",
	"	if reply.Success {\n", `	answers.Store(line{rf, peer}, time.Now())
	if is("nods-at-heartbeats") && len(args.Entries) == 0 {
		return
	}
	if reply.Success {
`,
	"				rf.send(peer, func() {})\n", "				rf.beat(peer)\n",
	"func (rf *Raft) heartbeats(term int) {\n", "func (rf *Raft) heartbeats(term int) {\n	begun := time.Now()\n",
	"		for peer := range rf.peers {\n			if peer != rf.me {\n				rf.beat", "		if rf.lonely(begun) {\n			rf.becomeFollower(term)\n			rf.resetDeadline()\n		}\n		for peer := range rf.peers {\n			if peer != rf.me && rf.role == leader {\n				rf.beat",
	"needs no answer\n	rf.replicate()\n", "needs no answer\n	rf.news()\n",
	"		time.Sleep(wait)\n", "		time.Sleep(tick(wait))\n",
	"Before(rf.deadline) {\n			rf.campaign()\n", "Before(rf.deadline) {\n			rf.stand()\n",
	"time.Duration(rand.Int63n(spread)))\n", "time.Duration(rand.Int63n(spread)))\n	rf.deadline = time.Now().Add(timeout(time.Until(rf.deadline)))\n",
	"	case <-rf.done:\n		return true\n", "	case <-rf.done:\n		return !rf.lingers()\n",
	"	rf.resetDeadline()\n	go rf.ticker()\n", "	rf.again()\n	rf.resetDeadline()\n	go rf.ticker()\n",
	"	*answer = rf.currentTerm\n	if term < rf.currentTerm {\n		return false\n	}\n", "	*answer = rf.currentTerm\n	if term < rf.currentTerm {\n		return false\n	}\n	rf.heard = time.Now()\n",
	"	CommandIndex int\n\n", "	CommandIndex int\n	CommandTerm  int\n	IsLeader     bool\n\n",
	"	role        role\n", "	role        role\n	heard       time.Time // of a leader\n",
	"	votes := 1\n", "	votes := 1\n	if is(\"asks-itself\") {\n		votes = 0\n		go rf.askForVote(rf.me, args, &votes)\n	}\n",
}

// Rafts that are right are told of no fault, however they are written. STYLES
// selects some of them; EXPLAIN_PASSES runs all tests, and that often.
func TestStylesAreClean(t *testing.T) {
	more, err := os.ReadFile("testdata/styles.go")
	if err != nil {
		t.Fatal(err)
	}
	raft := textbook(t, map[string]string{"styles.go": string(more)}, styled...)
	c := compile(t, raft, "", some()...)
	only := regexp.MustCompile(os.Getenv("STYLES"))
	for _, style := range styles {
		if only.MatchString(style) {
			t.Run(style, func(t *testing.T) { c.in(t).clean("STYLE=" + style) })
		}
	}
}

// So it is with Rafts whose messages have other names for Figure 2's fields, known
// ones and others.
func TestOtherNamesAreClean(t *testing.T) {
	for style, names := range map[string][]string{
		"short":  {"PrevLogIndex", "PreIdx", "PrevLogTerm", "PreTerm", "LeaderCommit", "Commit", "LastLogIndex", "LastIdx", "LastLogTerm", "LastTerm", "Success", "Ok", "Granted", "Voted"},
		"secret": {"PrevLogIndex", "A", "PrevLogTerm", "B", "LeaderCommit", "C", "LastLogIndex", "D", "LastLogTerm", "E"},
	} {
		t.Run(style, func(t *testing.T) {
			compile(t, renamed(strings.NewReplacer(names...)), "", some()...).clean()
		})
	}
}
