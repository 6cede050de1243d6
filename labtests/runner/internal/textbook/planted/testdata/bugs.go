package raft

// The tests add this file to the textbook Raft, whose edits call it.

import (
	"log"
	"os"
	"slices"
	"strings"
	"sync"
	"time"
)

// planted are the bugs that are switched on. Some names are correct variants: for example, "pre-vote" adds
// PreVote to the Raft, and with "one-way-votes" a vote travels in an RPC of its own.
var planted = strings.Split(os.Getenv("BUG"), "+")

// servers counts the calls of Make in this process.
var servers int

// bug reports whether one of the named bugs is switched on.
func bug(names ...string) bool {
	return slices.ContainsFunc(names, func(name string) bool { return slices.Contains(planted, name) })
}

// choose returns wrong if the bug is switched on.
func choose(name string, wrong, right int) int {
	if bug(name) {
		return wrong
	}
	return right
}

// extra is the state that the bugs need.
type extra struct {
	calls  sync.Mutex
	silent [15]bool // the last call to the peer failed
	hasLed bool
	voters map[[2]int]bool // by term and server

	acks    map[[2]int]int // by term and last index
	shipped [15][2]int     // the term and the index of the last snapshot that each peer was sent

	replied [15]time.Time // when each peer last replied to the leader
	contact time.Time     // when it last received a request of a leader
	beats   int           // the requests that it has received from leaders
}

// countHeartbeat counts a leader's request, and reports whether two seconds of heartbeats came before it.
func (rf *Raft) countHeartbeat() bool {
	rf.beats++
	return rf.beats > 20
}

// shortTimeout is the paper's lowest election timeout.
const shortTimeout = 150 * time.Millisecond

// checkQuorum makes a leader step down if no majority has replied within an election timeout.
func (rf *Raft) checkQuorum() {
	timeout := electionTimeoutMin
	if bug("short-timeouts") {
		timeout = shortTimeout
	}
	active := 0
	for peer := range rf.peers {
		if peer == rf.me || time.Since(rf.replied[peer]) < timeout {
			active++
		}
	}
	if rf.role == leader && active <= len(rf.peers)/2 {
		rf.role = follower
	}
}

func (rf *Raft) call(peer int, method string, args, reply interface{}) bool {
	if bug("one-call-at-a-time") {
		rf.calls.Lock()
		defer rf.calls.Unlock()
	}
	switch {
	case bug("ignores-slow-replies"): // which is correct
		sent := time.Now()
		return rf.peers[peer].Call(method, args, reply) && time.Since(sent) < 20*time.Millisecond
	case bug("unknown-method"):
		method += "2"
	case bug("arguments-by-value") && method == "Raft.RequestVote":
		args = *args.(*RequestVoteArgs)
	}
	return rf.peers[peer].Call(method, args, reply)
}

// shape changes an AppendEntries before it is sent.
func (rf *Raft) shape(peer int, args *AppendEntriesArgs) {
	switch {
	case bug("padded-entries"):
		args.Entries = append(make([]Entry, len(args.Entries)), args.Entries...)
	case bug("gives-up", "commits-own-last", "acks-own-last") && rf.silent[peer],
		bug("waits-for-command") && rf.termAt(rf.lastIndex()) != rf.currentTerm:
		args.Entries = nil
	case bug("entries-alias-log"):
		args.Entries = rf.log[args.PrevLogIndex+1-rf.base:]
	case bug("resends-all"):
		args.PrevLogIndex, args.PrevLogTerm, args.Entries = 0, 0, rf.from(1)
	}
}

// rejectsLog replaces the election restriction.
func (rf *Raft) rejectsLog(args *RequestVoteArgs, right bool) bool {
	index, term := rf.lastIndex(), rf.termAt(rf.lastIndex())
	switch {
	case bug("never-votes"):
		return true
	case bug("votes-for-any-log"):
		return false
	case bug("votes-by-length"):
		return args.LastLogIndex < index
	case bug("wants-longer-log"):
		return index > 0 && args.LastLogIndex <= index
	case bug("wants-equal-log"):
		return args.LastLogIndex != index
	case bug("term-or-index-lower"):
		return args.LastLogTerm < term || args.LastLogIndex < index
	case bug("voter-forgets-base"):
		return args.LastLogIndex < index-rf.base
	}
	return right
}

// timeOut starts an election, after a PreVote if the Raft has it.
func (rf *Raft) timeOut() {
	if !bug("pre-vote") {
		rf.campaign()
		return
	}
	rf.resetDeadline()
	args, votes := &RequestVoteArgs{rf.currentTerm + 1, rf.me, rf.lastIndex(), rf.termAt(rf.lastIndex())}, 1
	for peer := range rf.peers {
		go func(peer int) {
			var reply RequestVoteReply
			if peer == rf.me || !rf.call(peer, "Raft.PreVote", args, &reply) {
				return
			}
			rf.mu.Lock()
			defer rf.mu.Unlock()
			if reply.Term > rf.currentTerm {
				rf.becomeFollower(reply.Term)
			} else if reply.Granted && rf.currentTerm+1 == args.Term && rf.role != leader {
				if votes++; votes == len(rf.peers)/2+1 {
					rf.campaign()
				}
			}
		}(peer)
	}
}

func (rf *Raft) PreVote(args *RequestVoteArgs, reply *RequestVoteReply) {
	rf.mu.Lock()
	defer rf.mu.Unlock()
	last := rf.termAt(rf.lastIndex())
	reply.Term = rf.currentTerm
	reply.Granted = args.Term > rf.currentTerm && rf.role != leader && (args.LastLogTerm > last || args.LastLogTerm == last && args.LastLogIndex >= rf.lastIndex())
}

func (rf *Raft) relock() {
	rf.mu.Unlock()
	time.Sleep(6 * time.Millisecond)
	rf.mu.Lock()
}

func (rf *Raft) persistUnless(names ...string) {
	if !bug(names...) {
		rf.persist()
	}
}

func (rf *Raft) deliver(batch []ApplyMsg) {
	for _, m := range batch {
		rf.applyCh <- m
	}
}

// appendAll deletes conflicting entries, and then appends also those that the log already has.
func (rf *Raft) appendAll(prev int, entries []Entry) {
	for i, entry := range entries {
		if index := prev + 1 + i; index <= rf.lastIndex() && rf.termAt(index) != entry.Term {
			rf.log = rf.log[:index-rf.base]
		}
	}
	rf.log = append(rf.log, entries...)
	rf.persist()
}

func (rf *Raft) snapshotToSend() []byte {
	if bug("sends-no-snapshot") {
		return nil
	}
	return rf.snapshot
}

// lateTerm replaces the term of a request by the term at the time of sending.
func (rf *Raft) lateTerm(term *int) {
	rf.mu.Lock()
	*term = rf.currentTerm
	rf.mu.Unlock()
}

func quit(index int) { log.Fatalf("cannot take a snapshot at index %d", index) }

func quitInColor() { log.Fatal("\x1b[1;31mno room for a snapshot\n\x1b[0m") }

// askUnderLock is correct, although it holds the lock while it waits a moment for a vote.
func (rf *Raft) askUnderLock(peer int, args RequestVoteArgs, votes *int) {
	replies := make(chan RequestVoteReply, 1)
	go func() {
		var reply RequestVoteReply
		if rf.call(peer, "Raft.RequestVote", &args, &reply) {
			replies <- reply
		}
	}()
	select {
	case reply := <-replies:
		if reply.Granted {
			*votes++
		}
	case <-time.After(12 * time.Millisecond):
	}
	if rf.role == candidate && *votes > len(rf.peers)/2 {
		rf.lead()
	}
}

// adoptIf compares the term of a reply with the term of its request, instead of the current one.
func (rf *Raft) adoptIf(name string, requestTerm, replyTerm int) {
	if bug(name) && replyTerm > requestTerm {
		rf.role, rf.currentTerm = follower, replyTerm
	}
}

// later runs f in a new goroutine, with the lock.
func (rf *Raft) later(f func()) {
	go func() {
		rf.mu.Lock()
		defer rf.mu.Unlock()
		f()
	}()
}

// holdIdleLock is harmless, because only its other calls wait for that lock.
func (rf *Raft) holdIdleLock() {
	rf.calls.Lock()
	defer rf.calls.Unlock()
	<-rf.done
}

// countAck commits by the number of replies, although one follower may send several for the same entries.
func (rf *Raft) countAck(args *AppendEntriesArgs) {
	last := args.PrevLogIndex + len(args.Entries)
	if rf.acks == nil {
		rf.acks = map[[2]int]int{}
	}
	if len(args.Entries) == 0 || last <= rf.commitIndex || rf.termAt(last) != rf.currentTerm {
		return
	}
	key := [2]int{rf.currentTerm, last}
	if rf.acks[key]++; rf.acks[key] >= len(rf.peers)/2 {
		rf.commitIndex = last
		rf.applyCond.Broadcast()
	}
}

// hasShipped reports whether a peer was already sent the current snapshot in this term, and notes that it has now.
func (rf *Raft) hasShipped(peer int) bool {
	before := rf.shipped[peer]
	rf.shipped[peer] = [2]int{rf.currentTerm, rf.base}
	return before == rf.shipped[peer]
}

// Ballot is a reply to RequestVote that travels as a request.
type Ballot struct {
	Election, Voter int
	Reply           RequestVoteReply
}

func (rf *Raft) sendVote(args *RequestVoteArgs, reply *RequestVoteReply) {
	go rf.call(args.Candidate, "Raft.CountVote", &Ballot{args.Term, rf.me, *reply}, &RequestVoteReply{})
}

// CountVote receives what sendVote sends.
func (rf *Raft) CountVote(ballot *Ballot, _ *RequestVoteReply) {
	rf.mu.Lock()
	defer rf.mu.Unlock()
	if !rf.killed() && ballot.Reply.Term > rf.currentTerm {
		rf.becomeFollower(ballot.Reply.Term)
	}
	if rf.killed() || rf.role != candidate || ballot.Election != rf.currentTerm || !ballot.Reply.Granted {
		return
	}
	if rf.voters == nil {
		rf.voters = map[[2]int]bool{}
	}
	rf.voters[[2]int{rf.currentTerm, ballot.Voter}] = true
	votes := 1
	for peer := range rf.peers {
		if rf.voters[[2]int{rf.currentTerm, peer}] {
			votes++
		}
	}
	if votes > len(rf.peers)/2 {
		rf.lead()
	}
}

// SnapshotMessage is a snapshot that "one-way-snapshots" acknowledges in an RPC of its own.
type SnapshotMessage struct {
	From int
	Args InstallSnapshotArgs
}

// SnapshotAck is that acknowledgement.
type SnapshotAck struct{ From, Term, SentIn, UpTo int }

// postSnapshot reports whether it has sent the snapshot.
func (rf *Raft) postSnapshot(peer int, args *InstallSnapshotArgs) bool {
	if bug("one-way-snapshots") {
		rf.peers[peer].Call("Raft.QueueSnapshot", &SnapshotMessage{From: rf.me, Args: *args}, new(bool))
	}
	return bug("one-way-snapshots")
}

func (rf *Raft) QueueSnapshot(m *SnapshotMessage, isQueued *bool) {
	*isQueued = true
	go func() {
		var reply InstallSnapshotReply
		rf.InstallSnapshot(&m.Args, &reply)
		rf.peers[m.From].Call("Raft.SnapshotDone", &SnapshotAck{rf.me, reply.Term, m.Args.Term, m.Args.LastIncludedIndex}, new(bool))
	}()
}

func (rf *Raft) SnapshotDone(ack *SnapshotAck, _ *bool) {
	rf.mu.Lock()
	defer rf.mu.Unlock()
	rf.installed(ack.From, &InstallSnapshotArgs{Term: ack.SentIn, LastIncludedIndex: ack.UpTo}, &InstallSnapshotReply{ack.Term})
}

// deleteOnRejection truncates the log after a mismatch at prev, whose term begins at first. Only deleting from prev on is safe.
func (rf *Raft) deleteOnRejection(first, prev int) {
	if bug("rejection-deletes-uncommitted") && first <= rf.commitIndex {
		first = rf.commitIndex + 1
	}
	rf.log = rf.log[:choose("rejection-deletes-conflict", prev, first)-rf.base]
	rf.persist()
}

// hasLeader reports whether §6 lets the server ignore a vote request.
func (rf *Raft) hasLeader() bool {
	if bug("remembers-leader") { // also as a candidate
		return time.Since(rf.contact) < 2*electionTimeoutMax
	}
	return rf.role == follower && time.Since(rf.contact) < electionTimeoutMin
}

// skipsHeartbeat reports whether the leader waits for a peer's reply to entries or to a snapshot.
func (rf *Raft) skipsHeartbeat(peer int) bool {
	if rf.nextIndex[peer] > rf.base {
		return bug("entries-stop-heartbeats") && rf.sending[peer]
	}
	if bug("snapshot-stops-heartbeats") {
		rf.tell(peer)
		return true
	}
	return false
}

func (rf *Raft) hasSnapshot() bool {
	rf.mu.Lock()
	defer rf.mu.Unlock()
	return rf.base > 0
}

// startAfterAsking is Start, but it learns that the server leads before it takes the lock.
func (rf *Raft) startAfterAsking(command interface{}) (int, int, bool) {
	term, leads := rf.GetState()
	if !leads {
		return -1, term, false
	}
	rf.mu.Lock()
	defer rf.mu.Unlock()
	rf.log = append(rf.log, Entry{Term: rf.currentTerm, Command: command})
	rf.persist()
	rf.replicate()
	return rf.lastIndex(), term, true
}
