package trace

import "time"

// Kind is the type of an [Event]. The comment of each Kind constant says which fields of Event it
// uses besides At, Server and Kind. All other fields are zero.
type Kind uint8

// The kinds of events that the test and the network observe. The test harness records them, so they
// exist for any Raft implementation. The exceptions are Name and Resume, which servers record.
const (
	_ Kind = iota
	// A Run event begins a trace. Its Text field names the Raft implementation. Index is the number
	// of servers, or 0 if that is not known yet. Server is None.
	Run
	// TestStart and TestEnd events mark the start and the end of one test. Their Text field is the
	// test's name, and Server is None. In a TestEnd event, Flag is true if the test passed.
	TestStart
	TestEnd
	// A Failure event records that the test failed or that a server stopped on an error. For a
	// test, the Server field is None and Text is the test's message. Otherwise Server is the server
	// that stopped, and Text is the reason. Flag is set if the code under test called log.Fatal.
	Failure
	// A Make event records that a server starts or restarts. It is named after the labs' Raft
	// constructor.
	//
	// The test harness, the server, or both may record it. The server's own event has the Flag
	// field set, and also describes the persistent state that it loaded. The Term field is its
	// term, Index and LogTerm identify its last log entry, and the Last field is its snapshot's
	// last index.
	Make
	// A Kill event records that a server was stopped, either by the test or because the test
	// restarted it.
	Kill
	// A Link event records that the network link from Server to Peer was connected or disconnected.
	// The Flag field is true if it was connected.
	Link
	// A Propose event records that a Raft's Start method, which submits a command in the labs, has
	// returned. The Text field is the command. If the server appended the command, the Flag field
	// is true, and Index and Term give its position in the log. The Last field identifies the call,
	// and has the same value in the call's [Enter] event.
	Propose
	// A State event records the result of a call of GetState. The Term field is the server's term,
	// and Flag is true if it is the leader. The field named Last identifies the call: it has the
	// same value as in the [Enter] event that recorded the call's start.
	State
	// A Receive event records a message that the test received from a server's applyCh.
	//
	// For a command, the Flag field is false. Index is the command's log index, Text is the
	// command, and Digest is its hash.
	//
	// For a snapshot, Flag is true. Index is the snapshot's last index, or 0 if the message does
	// not give it. Text is [NoData] if the snapshot is empty.
	Receive
	// A Send event records that Server sent an RPC request to Peer. The Message field describes the
	// request.
	//
	// The Last field says which incarnation of the server sent it: 1 for the first start, 2 after
	// the first restart, and so on, or 0 if unknown. It is needed because the goroutines of a
	// killed incarnation may keep sending.
	//
	// If a key/value client keeps repeating a request and getting the same reply, only some of the
	// repetitions are recorded. The Index field counts the ones omitted since the last recorded
	// one.
	Send
	// A Handle event records that an RPC request from Server has arrived at Peer, just before its
	// handler runs.
	Handle
	// A Reply event records that an RPC handler on Peer has returned, and that its reply is sent to
	// Server, the caller. The Message field describes the reply.
	Reply
	// A Return event records that an RPC has returned to its caller, Server. The Flag field is true
	// if the caller got the reply, and false if the call failed.
	Return
	// A Lost event records that the network lost an RPC's request or reply. The Flag field is true
	// for a reply. Text gives the reason, such as a random drop or a disconnected link.
	Lost
	// An Enter event records that the test or the service has called a method of a server's Raft.
	// The Text field is the method's name: Start, GetState, Snapshot, CondInstallSnapshot or Kill.
	// For the two snapshot methods, Index is the snapshot's last index. The Last field is a
	// sequence number that identifies the call, and starts again when the server restarts.
	Enter
	// A Leave event records that a method of a server's Raft has returned. Its Text and Last fields
	// are the same as in the call's [Enter] event. The return of Start is recorded as [Propose]
	// instead, and the return of GetState as [State].
	Leave
	// A Group event declares a Raft group (a cluster) in a trace that has several. Its Text field
	// is the group's name, Index is the number of its servers, and Server is None.
	Group
	// A Name event gives the real ID of a server. Events refer to servers by small numbers, which
	// need not be their IDs: see [Recorder.Number]. The Server field is the number, and Digest is
	// the ID. If this server is the one that records the file, Text is its host name.
	Name
	// A Resume event restates a server's state at the start of a new trace file (see
	// [Recorder.Rotate]), so that the file can be read without the earlier ones. The Role and Term
	// fields are the server's role and term. Index and LogTerm identify its last log entry, and the
	// Last field is its snapshot's last index.
	Resume
	// A Save event records a write to the persister, the labs' simulated disk, which holds two byte
	// strings: the Raft state and the snapshot. It is recorded only for a Raft that does not record
	// [Persist] events itself.
	//
	// The Last field is the size of the written Raft state in bytes, or 0 if only the snapshot is
	// written. If the snapshot is written, the Flag field is true and LogTerm holds its size. The
	// Text field is [HasSnapshot] if the Raft state needlessly contains a copy of the snapshot.
	Save
	// Invoke and Result events mark the start and the end of a key/value client's Get, Put or
	// Append. Both have the operation's sequence number in the Last field, and Server is None. Use
	// the function [Operations] to decode the other fields.
	Invoke
	Result
	// A LateReceive event is like a [Receive] event, but the message came from an old incarnation
	// of the server, after the server had been restarted.
	LateReceive
)

// The kinds of events that happen inside a server. They exist only for a Raft that records them
// itself, such as Pontoon.
const (
	// A Timeout event records that a server's election timeout expired. The Term field is its term
	// before the election.
	Timeout Kind = iota + 64
	// A TimerReset event records that a server reset its election timer. The Peer field is the
	// server that caused the reset: the leader that sent a message, the candidate that was granted
	// a vote, or the server itself.
	TimerReset
	// A RoleChange event records that a server's role or term changed. The Role and Term fields are
	// the new values.
	RoleChange
	// A Vote event records that a server voted for the candidate Peer in the term Term. The Index
	// and LogTerm fields identify the candidate's last log entry. A candidate's vote for itself is
	// recorded too.
	Vote
	// An Append event records that a server appended entries to its log. The Index and Last fields
	// are the first and the last new index, and all these entries have the term LogTerm. Term is
	// the server's current term, and Digest is the hash of the last command. Peer is the leader
	// that sent the entries, or the server itself if it is the leader.
	Append
	// A Truncate event records that a server removed entries from its log, because they conflict
	// with entries from the leader Peer, whose term is Term. The Index and Last fields are the
	// first and the last removed index. LogTerm is the term of the first removed entry.
	Truncate
	// A Persist event records that a server's term, vote and log have become durable. The Term
	// field is the term, and Peer is the server that it voted for, or None. Index is the last
	// durable log index, and LogTerm is the term of that entry.
	Persist
	// A Commit event records that a server's commit index advanced. The Last field is the old
	// commit index, Index is the new one, and LogTerm is the term of the entry at Index. Role is
	// the server's role.
	//
	// A server that starts with a stored commit index also records a Commit event for it, directly
	// after its [Make] event. That Commit event has a LogTerm of 0.
	Commit
	// An Apply event records that a committed entry was taken from the log to be applied to the
	// state machine. The Index and LogTerm fields identify the entry, and Digest is the hash of its
	// command. Entries are taken and recorded in batches, so a server that is killed may never
	// apply the last ones recorded.
	Apply
	// A Snapshot event records that the service took a snapshot. The Index and LogTerm fields
	// identify the last entry that the snapshot covers.
	Snapshot
	// An Install event records that a server installed a snapshot that it received from Peer. The
	// Index and LogTerm fields identify the last entry that the snapshot covers. Later entries stay
	// in the log, unless a [Truncate] event comes directly before this one.
	Install
	// A Member event describes one server of a new cluster configuration when that configuration
	// takes effect. The Peer field is the server described, and the Last field holds its membership
	// flags, such as [SeatVoter]. Index is the index of the configuration's log entry, or the last
	// index of the snapshot that contained it. Clusters with a fixed membership record no Member
	// events.
	Member
)

// An Alive event is recorded periodically by an idle server, so that a gap in the trace means that
// its process was stalled or dead. The Role and Term fields are the server's role and term. Servers
// that run inside a test's process do not record it.
const Alive Kind = 127

// The membership flags, which describe a server's place in a cluster configuration. A [Member]
// event has a combination of them in its Last field.
const (
	// SeatVoter marks a server that votes and counts toward majorities.
	SeatVoter = 1 << iota
	// SeatOutgoing marks a voter of the old configuration during joint consensus. It still counts
	// toward that configuration's majority.
	SeatOutgoing
	// SeatLearner marks a server that receives the log but has no vote.
	SeatLearner
	// SeatDemoted marks a voter that becomes a learner when joint consensus ends.
	SeatDemoted
	// SeatRemoved marks a server that was removed from the cluster.
	SeatRemoved
)

// None means "no server" in the Server and Peer fields of an [Event].
const None = -1

// NoData is the Text field of a [Receive] event for a snapshot that arrived on applyCh with nil or
// empty data.
const NoData = "without data"

// HasSnapshot is the Text field of a [Save] event if the Raft state that was saved contains a copy
// of the snapshot's bytes.
const HasSnapshot = "contains the snapshot"

// Role is a server's role in its term.
type Role uint8

// The roles of a Raft server.
const (
	Follower Role = iota
	Candidate
	Leader
	// PreCandidate is the role of a server that is asking the others whether it would win an
	// election (PreVote). It has not incremented its term yet.
	PreCandidate
)

// Event is one thing that happened in a run, such as a vote or the arrival of a message. Its [Kind]
// determines what the other fields mean. Servers are numbered from 0, as in the labs. Events with
// the same time keep the order in which they were recorded. A negative term or index is stored as
// its two's complement, so int64(e.Index) recovers -1.
type Event struct {
	// At is the time of the event, measured from the first event of the trace. It comes from the
	// clock of the process that recorded the event.
	At time.Duration
	// Server is the server at which the event happened, or None. In all events of an RPC it is the
	// caller, even if the event happened at the other end.
	Server int
	// Peer is the other server involved, such as the destination of an RPC, or None.
	Peer int
	Kind Kind
	Role Role
	Flag bool
	// Group is the Raft group (cluster) that Server and Peer belong to, in a trace that has
	// several. Each group numbers its servers from 0.
	Group   uint16
	Term    uint64
	Index   uint64
	LogTerm uint64
	Last    uint64
	// Digest is a hash of the event's command. In a [Name] event it is a server ID instead.
	Digest uint64
	Text   string
	// Message describes the RPC in events of the kinds Send, Handle, Reply, Return and Lost.
	Message *Message
}

// Type says which RPC a [Message] belongs to: one of the Raft paper's (Figures 2 and 13), or one of
// an extension such as PreVote.
type Type uint8

// The types of RPCs. Other is for an RPC that is not part of Raft, or that was not recognized.
const (
	Other Type = iota
	AppendEntries
	RequestVote
	InstallSnapshot
	// PreVote asks whether the sender would win an election, without changing any state (§9.6 of
	// Ongaro's dissertation). Implementations differ in this RPC, so it may not be decoded: then
	// Message.Known is false, and Message.Text shows its contents.
	PreVote
	// TimeoutNow asks a server to start an election immediately (§3.10 of Ongaro's dissertation).
	TimeoutNow
	// ReadIndex asks the leader for its commit index, in order to serve a read (§6.4 of Ongaro's
	// dissertation).
	ReadIndex
)

// Message describes the request or the reply of an RPC. In a [Reply] event it describes the reply,
// and in all other events the request. A request's contents are stored only once, with its [Send]
// event. If that event is missing from the trace, the request's other events have a Message with
// only the ID set.
type Message struct {
	// ID identifies the RPC within the trace. A request and its reply have the same ID.
	ID   uint64
	Type Type
	// Known is true if the message was fully decoded, so that the fields OK, Term, Index, LogTerm,
	// Entries, EntriesTerm and Commit are valid. If only some of them could be decoded,
	// [Message.Missing] lists the others.
	Known bool
	// OK is the result in a reply: success for AppendEntries, and voteGranted for RequestVote.
	OK     bool
	Method string // the name of the RPC method, such as "Raft.AppendEntries"
	Term   uint64
	// Index and LogTerm identify a log entry. In AppendEntries they are prevLogIndex and
	// prevLogTerm. In RequestVote they identify the candidate's last entry, and in InstallSnapshot
	// the snapshot's last entry.
	//
	// In a reply to AppendEntries, Index is the follower's match index, if the reply has one. It is
	// below the request's last index if the follower accepted only some of the entries.
	Index, LogTerm uint64
	// Entries is the number of log entries in an AppendEntries request, or in an InstallSnapshot
	// request that also carries the entries after the snapshot.
	Entries     int
	EntriesTerm uint64 // the term of the last log entry that the request carries
	Commit      uint64 // the leader's commit index (leaderCommit in AppendEntries)
	Bytes       int    // the encoded size of the message in bytes, or 0 if unknown
	// Text lists the fields of the RPC's Go struct that Message has no field for, as Name:value
	// pairs. Long text is truncated.
	Text string
}

// Trace is a recording, with its events in order of time.
type Trace struct {
	Events []Event
	// Begin is the time of the first event, by the clock of its process.
	Begin time.Time
	// Full is true if the recording reached its size limit while the test was still running.
	Full bool
	// Seed is the random seed that determined the test's scheduling and network faults. The command
	// "labrun test -seed N" repeats the test with seed N. Seed is 0 if the test was not started
	// with a seed (see [SeedEnv]).
	Seed uint64
	// Prints is what the program wrote to standard output and standard error. It is recorded only
	// if the Seed field is not 0. It is kept apart from Events, so that adding print statements to
	// a program does not change its events.
	Prints []Print
	// Lines says which source lines of the code under test changed Raft's state, sent messages or
	// held locks. It is recorded only if the Seed field is not 0 and the environment variable
	// [LinesEnv] was set.
	Lines []Line
}

// Natural returns e with its terms and indexes clamped to natural numbers. A Raft may use negative
// values such as -1, which look huge in the uint64 fields of an Event, and Natural replaces them by
// 0. It returns a copy if it replaces anything, and e itself otherwise.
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
