package raft

// The tests add this file to the textbook Raft, whose edits call it.

import (
	"os"
	"sync"
	"time"
)

var planted = os.Getenv("BUG")

// bug reports whether one of the named bugs is switched on.
func bug(names ...string) bool {
	for _, name := range names {
		if name == planted {
			return true
		}
	}
	return false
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
	silent [5]bool // the last call to the peer failed
	hasLed bool
}

func (rf *Raft) call(peer int, method string, args, reply interface{}) bool {
	if bug("one-call-at-a-time") {
		rf.calls.Lock()
		defer rf.calls.Unlock()
	}
	switch {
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
	case bug("resends-all"):
		args.PrevLogIndex, args.PrevLogTerm, args.Entries = 0, 0, rf.from(1)
	}
}

// rejectsLog replaces the election restriction.
func (rf *Raft) rejectsLog(args *RequestVoteArgs, right bool) bool {
	index, term := rf.lastIndex(), rf.termAt(rf.lastIndex())
	switch planted {
	case "never-votes":
		return true
	case "votes-for-any-log":
		return false
	case "votes-by-length":
		return args.LastLogIndex < index
	case "wants-longer-log":
		return index > 0 && args.LastLogIndex <= index
	case "wants-equal-log":
		return args.LastLogIndex != index
	case "term-or-index-lower":
		return args.LastLogTerm < term || args.LastLogIndex < index
	case "voter-forgets-base":
		return args.LastLogIndex < index-rf.base
	}
	return right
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
