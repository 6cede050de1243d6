package trace

import "time"

// Kind is the type of an Event. Each kind's comment lists the fields that it sets besides At,
// Server and Kind. All other fields are zero.
type Kind uint8

// Events of the test and the network. The harness that drives the servers records them, so they
// exist for any Raft implementation.
const (
	_ Kind = iota
	// Run begins a trace. Text names the implementation; Index is the number
	// of servers, 0 if not known yet. Server is None.
	Run
	// TestStart and TestEnd enclose one test. Text is its name, and Server is None. In TestEnd,
	// Flag is true if the test passed.
	TestStart
	TestEnd
	// Failure is a test failure: Text is the test's message, and Server is None. If Server is set,
	// that node stopped by itself, and Text is the reason.
	Failure
	// Make is a server's start or restart. A node that records its own events adds a second Make,
	// with Flag set, after it has read its persistent state. In that event Term is the persisted
	// term, Index and LogTerm identify the last entry, and Last is the snapshot's last index.
	Make
	// Kill means that a server was stopped, by the test or because a new instance replaced it.
	Kill
	// Link means that the link from Server to Peer was connected (Flag is true) or disconnected.
	Link
	// Propose is the result of a call of Start. Flag is true if the server appended the command, at
	// Index in Term. Text is the command, and Last is the same as in the call's Enter.
	Propose
	// State is the result of a call of GetState. Term is the term, and Flag is true for a leader.
	// Last is the same as in the call's Enter.
	State
	// Receive is a message that the test received from applyCh. Index is its index, Text is the
	// command, and Digest is the digest of Text. If Flag is true, it is a snapshot through Index,
	// and Text is NoData if the snapshot is empty. Index is 0 if the message does not say where the
	// snapshot ends.
	Receive
	// Send is a request that Server sent to Peer, with its Message. Last is the sender's
	// incarnation: 1 if it used a labrpc endpoint that was created for its first Make, and so on,
	// or 0 if unknown. A killed incarnation's goroutines may keep sending. For a clerk's request,
	// Index counts the identical requests since the last recorded one, which got the same reply and
	// were omitted.
	Send
	// Handle is that request's arrival at Peer, just before its handler runs.
	Handle
	// Reply means that the handler returned, and Peer sent the reply to Server. Message is the
	// reply.
	Reply
	// Return means that the call returned at Server. Flag is true if it succeeded. Otherwise no
	// Reply with the same Message.ID reached the caller.
	Return
	// Lost means that the network lost a request, or its reply if Flag is true. Text says whether
	// the message was dropped or its link was disconnected.
	Lost
	// Enter is the start of a call of a server's method by the test or the service. Text is the
	// method: Start, GetState, Snapshot, CondInstallSnapshot or Kill. Index is a snapshot's last
	// index. Last numbers the calls within one incarnation of the server.
	Enter
	// Leave is the return of such a call, with the Text and Last of its Enter. Start and GetState
	// record a Propose and a State instead.
	Leave
	// Group declares one of several Raft groups in a trace. Text is its name, Index is the number
	// of its servers, and Server is None.
	Group
	// Name maps the number Server in this file to a server ID, which is in Digest. It is used where
	// IDs are not small numbers. For the server that records the file, Text is the host name. See
	// Recorder.Number.
	Name
	// Resume is a server's state at the start of a new file, after the previous file became full.
	// It has the fields of a Make, and Role.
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

// Events inside a server. They exist only for a Raft that records them itself, such as Pontoon.
const (
	// Timeout means that the election timeout expired. Term is the term before the election.
	Timeout Kind = iota + 64
	// TimerReset means that the election timer was reset. Peer is the cause: the current leader
	// that sent a message, the candidate that was granted a vote, or Server itself.
	TimerReset
	// RoleChange is a change of role or term. Role and Term are the new values.
	RoleChange
	// Vote is a vote granted to Peer in Term. Index and LogTerm identify the candidate's last
	// entry. A candidate's vote for itself is recorded too.
	Vote
	// Append means that the entries Index to Last, all of term LogTerm, were appended to the log.
	// Term is the server's term, and Digest is the digest of the last command. Peer is the sender,
	// or Server itself for a leader's own entries.
	Append
	// Truncate means that the entries Index to Last were removed from the log, because they
	// conflict with entries that Peer sent in Term. LogTerm is the term of the first removed entry.
	Truncate
	// Persist means that Term, the vote and the log up to Index are durable. LogTerm is the term of
	// the entry at Index. Peer is the server that got the vote, or None.
	Persist
	// Commit means that the commit index advanced from Last to Index, whose entry has LogTerm. Role
	// shows whether a leader counted replicas or a follower learned the index. Directly after a
	// Make, a Commit without LogTerm is the commit index from storage.
	Commit
	// Apply means that the entry with Index and LogTerm was taken from the log for the state
	// machine. Digest is the digest of its command. A whole batch is recorded when it is taken, so
	// a server that is killed may not apply the last entries.
	Apply
	// Snapshot means that the service took a snapshot through Index, whose entry has LogTerm.
	Snapshot
	// Install means that a snapshot from Peer replaced the log through Index, whose entry has
	// LogTerm. Later entries remain, unless a Truncate directly precedes the event.
	Install
	// Member describes one server, Peer, of a membership that takes effect. Last is the sum of its
	// membership flags, such as SeatVoter. Index is the entry that changed the membership, or the
	// last entry of the snapshot that contained it. Clusters with a fixed membership record no
	// Member.
	Member
)

// Alive shows that a server is running while it has no other events. It sets Role and Term. Only
// servers that run as separate processes record it.
const Alive Kind = 127

// The membership flags of a Member event.
const (
	SeatVoter    = 1 << iota // votes, and counts in majorities
	SeatOutgoing             // is a voter of the old configuration during a joint one, and still counts
	SeatLearner              // receives the log, and has no vote
	SeatDemoted              // becomes a learner when the joint configuration ends
	SeatRemoved              // was removed from the cluster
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
	// PreCandidate is asking whether it would win an election (PreVote). It has not incremented its
	// term yet.
	PreCandidate
)

// Event is one recorded event. Servers are numbered from 0, as in the labs. A Trace is sorted by
// time, and events with the same At are in the order in which they were recorded. A negative term
// or index is stored as its two's complement, so int64(e.Index) recovers -1.
type Event struct {
	At      time.Duration // since the first event of the trace, on its process's clock
	Server  int           // the server of the event; for a message, the caller
	Peer    int           // the other server, or None
	Kind    Kind
	Role    Role
	Flag    bool
	Group   uint16 // the group of Server and Peer; each group numbers its servers from 0
	Term    uint64
	Index   uint64
	LogTerm uint64
	Last    uint64
	Digest  uint64 // a hash of a command's bytes or text, or a server ID
	Text    string
	Message *Message // set for Send, Handle, Reply, Return and Lost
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
	// TimeoutNow asks a server to start an election immediately (§3.10 of the dissertation).
	TimeoutNow
	// ReadIndex asks the leader for the commit index (§6.4 of the dissertation).
	ReadIndex
)

// Message is a request or a reply. In a Handle, Return or Lost event it is the request, and only ID
// is set if the request was not seen.
type Message struct {
	ID   uint64 // identifies the call; a reply has its request's ID
	Type Type
	// Known is true if OK and the fields from Term to Commit are valid. It is false if one of them
	// was not recognized, and Missing then returns which.
	Known  bool
	OK     bool   // success, or voteGranted
	Method string // as labrpc calls it, such as Raft.AppendEntries
	Term   uint64
	// Index and LogTerm are prevLogIndex and prevLogTerm, a candidate's last entry, or a snapshot's
	// last entry. In a reply to AppendEntries, Index is the follower's match index, if the reply
	// has one. It is below the request's last index if the follower accepted only some of the
	// entries.
	Index, LogTerm uint64
	Entries        int    // the number of entries in an AppendEntries, or after a snapshot
	EntriesTerm    uint64 // the term of the last entry
	Commit         uint64 // leaderCommit
	Bytes          int    // the encoded size, if known
	Text           string // the struct's other fields as Name:value, shortened
}

// Trace is a recording, with its events in order of time.
type Trace struct {
	Events []Event
	// Begin is the time of the first event, by the clock of its process.
	Begin time.Time
	// Full is true if the recording reached its size limit while the test was still running.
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

// Natural returns e, or a copy of e in which negative terms and indexes are replaced with 0.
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
