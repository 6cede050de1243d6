package raft

// Other ways to write the textbook Raft, all of them right. The test that adds
// this file calls it from the textbook's code, and runs one style at a time.

import (
	"os"
	"reflect"
	"sync"
	"time"
)

var style = os.Getenv("STYLE")

// is reports whether one of the names is the present style's.
func is(names ...string) bool {
	for _, name := range names {
		if name == style {
			return true
		}
	}
	return false
}

// wire is what a request looks like on its way.
func wire(request interface{}) interface{} {
	switch args := request.(type) {
	case *AppendEntriesArgs:
		sent := *args
		switch {
		case is("from-0", "from-0-late", "from-0-bare"):
			sent.PrevLogIndex--
			sent.LeaderCommit--
		case is("from-0-counts"):
			sent.PrevLogIndex--
		case is("empty-is-minus-1") && sent.PrevLogIndex == 0:
			sent.PrevLogIndex = -1
		case is("int32"):
			return shrink(args)
		}
		return &sent
	case *RequestVoteArgs:
		sent := *args
		if is("from-0", "from-0-late", "from-0-bare", "from-0-counts") || is("empty-is-minus-1") && sent.LastLogIndex == 0 {
			sent.LastLogIndex--
		}
		return &sent
	case *InstallSnapshotArgs:
		sent := *args
		if is("from-0") {
			sent.LastIncludedIndex--
		}
		return &sent
	}
	return request
}

// readAppend undoes wire, and returns whether the handler is done.
func (rf *Raft) readAppend(args *AppendEntriesArgs, reply *AppendEntriesReply) (done bool) {
	bare := args.PrevLogIndex == 0 && args.PrevLogTerm == 0 && len(args.Entries) == 0
	switch {
	case is("from-0-bare") && bare:
	case is("from-0", "from-0-late", "from-0-bare"):
		args.PrevLogIndex++
		args.LeaderCommit++
	case is("from-0-counts"), is("empty-is-minus-1") && args.PrevLogIndex == -1:
		args.PrevLogIndex++
	case is("refuses-outdated"):
		rf.mu.Lock()
		defer rf.mu.Unlock()
		if args.Term == rf.currentTerm && args.PrevLogIndex < rf.commitIndex {
			rf.heardLeader(args.Term, &reply.Term)
			reply.ConflictIndex = rf.commitIndex + 1
			return true
		}
	}
	return false
}

// SmallArgs is AppendEntriesArgs with smaller numbers, pointers and more.
type SmallArgs struct {
	Term, LeaderId, PrevLogIndex, PrevLogTerm, LeaderCommit int32
	Entries                                                 []*Entry
	Trace                                                   string
}

func shrink(args *AppendEntriesArgs) *SmallArgs {
	sent := &SmallArgs{Term: int32(args.Term), PrevLogIndex: int32(args.PrevLogIndex), PrevLogTerm: int32(args.PrevLogTerm), LeaderCommit: int32(args.LeaderCommit), Trace: "x"}
	for i := range args.Entries {
		sent.Entries = append(sent.Entries, &args.Entries[i])
	}
	return sent
}

// AppendSmall is AppendEntries.
func (rf *Raft) AppendSmall(small *SmallArgs, reply *AppendEntriesReply) {
	args := &AppendEntriesArgs{Term: int(small.Term), PrevLogIndex: int(small.PrevLogIndex), PrevLogTerm: int(small.PrevLogTerm), LeaderCommit: int(small.LeaderCommit)}
	for _, entry := range small.Entries {
		args.Entries = append(args.Entries, *entry)
	}
	rf.AppendEntries(args, reply)
}

func readVote(args *RequestVoteArgs) {
	if is("from-0", "from-0-late", "from-0-bare", "from-0-counts") || is("empty-is-minus-1") && args.LastLogIndex == -1 {
		args.LastLogIndex++
	}
}

func readSnapshot(args *InstallSnapshotArgs) {
	if is("from-0") {
		args.LastIncludedIndex++
	}
}

// nods says yes to every heartbeat of the term, whose leader does not care.
func nods(args *AppendEntriesArgs, reply *AppendEntriesReply) {
	if is("nods-at-heartbeats") && reply.Term == args.Term && len(args.Entries) == 0 {
		reply.Success = true
	}
}

// patience is how long to wait for an answer, 0 for ever.
func patience() time.Duration {
	switch {
	case is("gives-up-150ms"):
		return 150 * time.Millisecond
	case is("gives-up-40ms"):
		return 40 * time.Millisecond
	case is("one-call-a-peer"):
		return 100 * time.Millisecond
	}
	return 0
}

// call is a Call whose answer counts only if it comes in time.
func (rf *Raft) call(peer int, method string, args, reply interface{}) bool {
	args = wire(args)
	if _, small := args.(*SmallArgs); small {
		method = "Raft.AppendSmall"
	}
	if is("asks-twice") && method == "Raft.RequestVote" {
		go rf.peers[peer].Call(method, args, &RequestVoteReply{})
	}
	if patience() == 0 {
		ok := rf.peers[peer].Call(method, args, reply)
		if is("reads-late") {
			if sent, _ := args.(*AppendEntriesArgs); ok && sent != nil && len(sent.Entries) > 0 {
				unread.Store(line{rf, peer}, true)
				defer unread.Delete(line{rf, peer})
			}
			time.Sleep(80 * time.Millisecond)
		}
		return ok
	}
	late := reflect.New(reflect.TypeOf(reply).Elem())
	done := make(chan bool, 1)
	go func() { done <- rf.peers[peer].Call(method, args, late.Interface()) }()
	select {
	case ok := <-done:
		if ok {
			reflect.ValueOf(reply).Elem().Set(late.Elem())
		}
		return ok
	case <-time.After(patience()):
		return false
	}
}

// unread holds the peers whose reply to entries has arrived and is not read yet. Sending
// those entries again would exceed the lab's limit of bytes.
var unread sync.Map

// shape changes what is sent.
func (rf *Raft) shape(peer int, args *AppendEntriesArgs) {
	if _, waiting := unread.Load(line{rf, peer}); waiting {
		args.Entries = nil
	}
	if is("caps-commit") {
		args.LeaderCommit = min(args.LeaderCommit, rf.matchIndex[peer])
	}
	if is("fifty-entries") && len(args.Entries) > 50 {
		args.Entries = args.Entries[:50]
	}
}

// beat is a leader's heartbeat to one peer.
func (rf *Raft) beat(peer int) {
	if is("one-call-a-peer") {
		rf.tell(peer)
		return
	}
	rf.send(peer, func() {})
	if is("bare-heartbeats", "from-0-bare") {
		args := &AppendEntriesArgs{Term: rf.currentTerm}
		go rf.peers[peer].Call("Raft.AppendEntries", args, &AppendEntriesReply{})
	}
	if is("pings") {
		go rf.peers[peer].Call("Raft.Ping", &Greeting{rf.me}, &Greeting{})
	}
}

// Greeting is an RPC of no meaning.
type Greeting struct{ From int }

// Ping answers.
func (rf *Raft) Ping(args, reply *Greeting) { reply.From = rf.me }

// news is a command that Start has taken.
func (rf *Raft) news() {
	switch {
	case is("next-heartbeat", "from-0-late"):
	case is("batches"):
		term := rf.currentTerm
		time.AfterFunc(5*time.Millisecond, func() {
			rf.mu.Lock()
			defer rf.mu.Unlock()
			if rf.role == leader && rf.currentTerm == term {
				rf.replicate()
			}
		})
	default:
		rf.replicate()
	}
}

// tick is how long the ticker sleeps.
func tick(wait time.Duration) time.Duration {
	if is("ticks-10ms") {
		return 10 * time.Millisecond
	}
	return wait
}

// timeout is an election timeout.
func timeout(d time.Duration) time.Duration {
	if is("slow-timers") {
		return 3 * d
	}
	return d
}

var deaths sync.Map

// lingers reports whether a killed peer has not noticed yet.
func (rf *Raft) lingers() bool {
	if !is("dies-late") {
		return false
	}
	died, _ := deaths.LoadOrStore(rf, time.Now())
	if time.Since(died.(time.Time)) > 250*time.Millisecond {
		return false
	}
	time.AfterFunc(300*time.Millisecond, rf.applyCond.Broadcast)
	return true
}

// again hands the snapshot over once more after a restart.
func (rf *Raft) again() {
	if is("snapshot-again") && rf.base > 0 {
		rf.pending = &ApplyMsg{SnapshotValid: true, Snapshot: rf.snapshot, SnapshotTerm: rf.termAt(rf.base), SnapshotIndex: rf.base}
	}
}

var answers sync.Map // by Raft and peer: when it answered last

type line struct {
	rf   *Raft
	peer int
}

// lonely reports whether a leader has had no answer of a majority for a second.
func (rf *Raft) lonely(since time.Time) bool {
	if !is("steps-down") || time.Since(since) < time.Second {
		return false
	}
	near := 1
	for peer := range rf.peers {
		if at, ok := answers.Load(line{rf, peer}); ok && time.Since(at.(time.Time)) < time.Second {
			near++
		}
	}
	return near <= len(rf.peers)/2
}

// stand begins an election, after a trial if that is the style.
func (rf *Raft) stand() {
	if !is("pre-votes") {
		rf.campaign()
		return
	}
	rf.resetDeadline()
	term, votes := rf.currentTerm, 1
	args := &RequestVoteArgs{Term: term + 1, Candidate: rf.me, LastLogIndex: rf.lastIndex(), LastLogTerm: rf.termAt(rf.lastIndex())}
	for peer := range rf.peers {
		if peer == rf.me {
			continue
		}
		go func(peer int) {
			var reply RequestVoteReply
			if !rf.peers[peer].Call("Raft.PreVote", args, &reply) {
				return
			}
			rf.mu.Lock()
			defer rf.mu.Unlock()
			if reply.Term > rf.currentTerm {
				rf.becomeFollower(reply.Term)
			}
			if rf.killed() || !reply.Granted || rf.currentTerm != term || rf.role == leader {
				return
			}
			if votes++; votes == len(rf.peers)/2+1 {
				rf.campaign()
			}
		}(peer)
	}
}

// PreVote says whether this peer would grant its vote.
func (rf *Raft) PreVote(args *RequestVoteArgs, reply *RequestVoteReply) {
	rf.mu.Lock()
	defer rf.mu.Unlock()
	last := rf.termAt(rf.lastIndex())
	reply.Term = rf.currentTerm
	reply.Granted = args.Term > rf.currentTerm && rf.role != leader && time.Since(rf.heard) > electionTimeoutMin &&
		(args.LastLogTerm > last || args.LastLogTerm == last && args.LastLogIndex >= rf.lastIndex())
}
