package trace

import "time"

// Kind says what happened. The comment of each tells which fields of an Event
// it sets beside At, Server and Kind; all others are zero.
type Kind uint8

// What the test and the network do. Whoever drives the servers records it, so
// it is there for any Raft.
const (
	_ Kind = iota
	// Run begins a trace. Text names the implementation; Index is the number
	// of servers, 0 if not known yet. Server is None.
	Run
	// TestStart and TestEnd enclose one test. Text is its name; Flag of TestEnd
	// tells that it passed. Server is None.
	TestStart
	TestEnd
	// Failure is what the test found wrong, in its own words: Text. Server is
	// None; otherwise that node ended of itself, and Text says why.
	Failure
	// Make is a server's start, the first one or the one after a crash. A node
	// that tells records one more, with Flag, once it has read what was
	// persisted: Term is the persisted term, Index and LogTerm are of its last
	// entry and Last is its snapshot's last index.
	Make
	// Kill is a server's end: by the test, or because it was replaced.
	Kill
	// Link is a way from Server to Peer that is opened (Flag) or cut.
	Link
	// Propose is a call of Start: Flag tells that the server took the command,
	// at Index in Term. Text is the command, Last the Enter's.
	Propose
	// State is what a GetState answered: Term, and Flag if it says leader. Last
	// is the Enter's.
	State
	// Receive is a message from applyCh, as the test received it: Index, Text
	// the command, Digest of Text. Flag tells that it is a snapshot through
	// Index, whose Text is NoData if there is nothing in it. Index is 0 if the
	// message does not say where the snapshot ends.
	Receive
	// Send is a request on its way from Server to Peer, with its Message. Last
	// is the life of the server that sends it: 1 for what left through an end
	// that was made for its first Make, and so on; 0 if not known. What is left
	// of a killed server may go on sending. Index of a clerk's request counts the
	// identical requests since the last recorded one, which got the same reply and were left out.
	Send
	// Handle is that request's arrival at Peer, just before its handler runs.
	Handle
	// Reply is the handler's end: the answer on its way from Peer back to
	// Server, with its Message.
	Reply
	// Return is that answer's arrival at Server. Flag tells that the call
	// succeeded; if not, no Reply of the same Message.ID reached the caller.
	Return
	// Lost is what the network did to a request or (Flag) its answer: dropped,
	// or its way was cut; Text says which.
	Lost
	// Enter is a call of the server's method Text by the test or the service, as
	// it begins: Start, GetState, Snapshot, CondInstallSnapshot or Kill. Index is
	// what a snapshot covers. Last numbers the calls of a life.
	Enter
	// Leave is the end of such a call, with the Text and Last of its Enter. The
	// ends of Start and GetState are a Propose and a State instead.
	Leave
	// Group tells of one of several groups of servers, each a Raft of its own:
	// Text is its name, Index the number of its servers. Server is None.
	Group
	// Name tells which server has the number Server in this file, where IDs are not small
	// numbers: Digest is its ID. Text is the machine's name, if it is the server that
	// records the file. See Recorder.Number.
	Name
	// Resume is what a server was when a file was begun because the one before it was full:
	// the fields are those of a Make, and Role.
	Resume
	// Save is a write to the lab's persister by a Raft that records no Persist. Last is the
	// size of the Raft state in bytes, or 0 if the call writes only a snapshot. Flag is true if
	// the call replaces the snapshot, and LogTerm is then the new snapshot's size. Text is
	// HasSnapshot if the Raft state contains the data of the server's latest snapshot.
	Save
	// Invoke and Result are the start and the end of a clerk's Get, Put or Append. Last numbers
	// the operations, and Server is None. Operations decodes the other fields.
	Invoke
	Result
	// LateReceive is a Receive from the applyCh of an instance that a later Make has replaced.
	LateReceive
)

// What happens inside a server. Only a Raft that tells of it itself, such as
// Pontoon, has these.
const (
	// Timeout is an election timeout that ran out: Term is the one before.
	Timeout Kind = iota + 64
	// TimerReset is an election timer set anew, because of Peer (a message from
	// the current leader, a vote that was granted, or Server itself).
	TimerReset
	// Role is a change of role or term: Role, Term.
	RoleChange
	// Vote is a vote granted to Peer in Term, whose last entry has Index and
	// LogTerm. A candidate's vote for itself is one too.
	Vote
	// Append is entries Index to Last put into the log, all of LogTerm. Term is
	// the server's. Digest is of the command of the last one, and Peer is who
	// sent them: Server itself for a leader's own.
	Append
	// Truncate is entries Index to Last taken out of the log, because they
	// conflict with what Peer sent in Term. LogTerm is the term of the first.
	Truncate
	// Persist is everything up to Index (of LogTerm) and the vote of Term made
	// durable. Peer is whom that vote was given to, None if nobody.
	Persist
	// Commit is a commit index that moved from Last to Index, an entry of
	// LogTerm. Role tells whether a leader counted it or a follower was told. Right
	// after a Make, and without LogTerm, it is what storage knew.
	Commit
	// Apply is an entry taken from the log to be handed to the state machine:
	// Index, LogTerm, Digest of the command. A batch of them is recorded when it
	// is taken; a server that is killed may not come to the last ones.
	Apply
	// Snapshot is the service's snapshot of everything through Index, LogTerm.
	Snapshot
	// Install is a snapshot of Peer's through Index, LogTerm, that replaces the
	// log up to there. What stood after it is there still, unless a Truncate
	// came just before.
	Install
	// Member is one server of a membership that takes effect: Last is a sum of the
	// seats that Peer has in it. Index is the entry that changed the membership, or the
	// last one of the snapshot that brought it. Clusters whose members cannot change
	// have none.
	Member
)

// Alive tells that a server runs, while it has nothing else to tell: Role, Term. Only
// servers that are processes of their own say so.
const Alive Kind = 127

// The seats of a Member.
const (
	SeatVoter    = 1 << iota // elects and commits
	SeatOutgoing             // was a voter before the change that is under way, and still counts
	SeatLearner              // receives the log, and counts for nothing
	SeatDemoted              // becomes a learner when the change ends
	SeatRemoved              // was a member once
)

// None is the Server or Peer of an event that has none.
const None = -1

// NoData is the Text of a Receive whose snapshot is nil or empty.
const NoData = "without data"

// HasSnapshot is the Text of a Save whose Raft state contains the snapshot.
const HasSnapshot = "contains the snapshot"

// Role is a server's role in its term.
type Role uint8

// The roles.
const (
	Follower Role = iota
	Candidate
	Leader
	// PreCandidate asks whether it would be elected; its term is the old one.
	PreCandidate
)

// Event is one thing that happened. Servers are numbered from 0, as in the
// labs. Its place in a Trace is its place in time: two events of one At are in
// the order in which they were recorded. A term or an index that a Raft gives as a
// negative number is its two's complement: int64(e.Index) is -1 again.
type Event struct {
	At      time.Duration // since the first event of the trace, on its process's clock
	Server  int           // whose; for messages, the caller's
	Peer    int           // the other one, or None
	Kind    Kind
	Role    Role
	Flag    bool
	Group   uint16 // of both: servers of several groups have the same numbers
	Term    uint64
	Index   uint64
	LogTerm uint64
	Last    uint64
	Digest  uint64 // of a command's bytes or text: equal ones have the same; or an ID
	Text    string
	Message *Message // of Send, Handle, Reply, Return and Lost
}

// Type is an RPC of Figures 2 and 13, or one of an extension.
type Type uint8

// The RPCs. Other is any that is not Raft's, or not understood.
const (
	Other Type = iota
	AppendEntries
	RequestVote
	InstallSnapshot
	// PreVote asks whether an election would be won (§9.6 of Ongaro's
	// dissertation). It changes nothing. If it is not Known, Text says what it is.
	PreVote
	// TimeoutNow asks a server to stand for election at once (§3.10 there).
	TimeoutNow
	// ReadIndex asks the leader for the commit index (§6.4 there).
	ReadIndex
)

// Message is a request or an answer. That of a Handle, Return or Lost is the
// request's; if it was not seen, only the ID is there.
type Message struct {
	ID   uint64 // of the call: an answer has its request's
	Type Type
	// Known tells that the fields from Term to Commit, and OK, are what they say.
	// It is false if one of them was not recognised; Missing then says which.
	Known  bool
	OK     bool   // success, or voteGranted
	Method string // as labrpc calls it, such as Raft.AppendEntries
	Term   uint64
	// Index and LogTerm are prevLogIndex and prevLogTerm, a candidate's last
	// entry, or a snapshot's last entry. In an answer to AppendEntries Index is
	// how far the follower's log agrees, if the answer says so: a yes that is
	// about a part of the entries alone has less than they reach.
	Index, LogTerm uint64
	Entries        int    // how many, in an AppendEntries or after a snapshot
	EntriesTerm    uint64 // the term of the last one
	Commit         uint64 // leaderCommit
	Bytes          int    // on the wire, if known
	Text           string // the struct's other fields as Name:value, shortened
}

// Trace is what was recorded, in order.
type Trace struct {
	Events []Event
	// Begin is the time of the first event, by the clock of its process.
	Begin time.Time
	// Full tells that the recording stopped at its limit of size, with the test
	// still going on.
	Full bool
	// Seed repeats the run with labrun test -seed. It is 0 if the run had none.
	Seed uint64
	// Prints is the output of a seeded run. It is kept apart from Events, so that
	// adding prints to a program does not change them.
	Prints []Print
	// Lines is what the code under test did at which line, if a seeded run recorded that. It is
	// kept apart from Events too.
	Lines []Line
}

// Natural returns e, or a copy of it with zeros in the place of negative numbers.
func (e *Event) Natural() *Event {
	m := e.Message
	if int64(e.Term|e.Index|e.LogTerm|e.Last) >= 0 && (m == nil || int64(m.Term|m.Index|m.LogTerm|m.EntriesTerm|m.Commit) >= 0) {
		return e
	}
	clean := *e
	numbers := []*uint64{&clean.Term, &clean.Index, &clean.LogTerm, &clean.Last}
	if m != nil {
		message := *m
		clean.Message = &message
		numbers = append(numbers, &message.Term, &message.Index, &message.LogTerm, &message.EntriesTerm, &message.Commit)
	}
	for _, n := range numbers {
		if int64(*n) < 0 {
			*n = 0
		}
	}
	return &clean
}
