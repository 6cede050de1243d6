package model

import (
	"pontoon.dev/go-shim/trace"
	"pontoon.dev/labrun/internal/explain/decode"
)

// Server is one server, over all of its lives.
type Server struct {
	ID          int
	Up          bool
	Incarnation int // which, from 1
	StartedAt   int // index of its Make
	SeenTerm    uint64
	// SeenTermAt is the event that showed it in term shown.
	SeenTermAt int
	// SentTerm is the highest that has reached another server, so that it has to
	// be durable: a test cuts off what it is about to kill, and what is written
	// after that may be lost.
	SentTerm   uint64
	SentTermAt int
	Entered    map[uint64]methodEntry // calls of GetState and Start in progress, by number

	// What messages tell of its log and commit index. All hold over restarts:
	// what was acknowledged must have been durable.
	Open         []*Call         // what it is handling
	Busy         int             // how many of those may change its log
	Tail         decode.Position // the log reaches at least to there, as of tailAt
	TailTerm     uint64          // of the leader whose message says so
	TailAt       int
	TailCall     *Call // that says so
	Shorter      *Call // the latest since then that ended before it
	previousTail previousTail
	LeaderTerm   uint64 // the highest term of a leader that sent it anything
	// Counted is an entry of its own that it committed as a leader, and that no
	// majority had without it.
	Counted        decode.Position
	CountedAt      int
	TailVersion    int    // grows when tail may no longer hold
	CommitReceived uint64 // the commit index is at most the highest of this,
	Delivered      uint64 // this (what the test received of it)
	CommitAsLeader uint64 // and this (what it said as a leader, or a majority acknowledged to it)
	// Installed is the highest index of a snapshot that it was sent.
	Installed uint64
	// In its present life the commit index is at most latestCommit, and no leader's
	// request that it was handed was sent after latestSent.
	LatestCommit uint64
	latestSent   int

	// What it tells itself.
	Term               uint64
	members            membership
	Role               trace.Role
	RoleAt             int
	Log                Log
	Disk               disk
	Commit, Applied    uint64
	PersistedAfterKill uint64 // what it wrote while it was being killed: it may be lost
	Durable            durableState
	Installing         uint64 // a snapshot's index that the state machine is given in its turn
	VotedIn            uint64 // the latest term in which it voted,
	VotedAt            int    // the event,
	VotedTo            int    // and for whom
	PersistedAt        int    // the latest Persist
	Latest             Step   // the last thing that it told
}

// previousTail is what was known of a log until a request came that may change it.
type previousTail struct {
	by       *Call
	tail     decode.Position
	tailTerm uint64
	tailCall *Call
}

// durableState is what was durable while a server could be reached.
type durableState struct {
	Term, Last uint64
	vote       int  // whom the vote of that term was given to (voteAt),
	voted      bool // if that is known and was not nobody: it cannot change any more
	voteAt     int
	At         int
}

// disk is what of a server's state is durable.
type disk struct {
	Term   uint64
	Vote   int  // whom it voted for in that term, or None
	Voted  bool // vote is known
	VoteAt int  // the event that tells
	Kept   bool // the vote is of an earlier life
	log    Log
	Dirty  uint64 // entries from there on may differ from the server's
}

// Leadership is one leader's term.
type Leadership struct {
	Leader     int
	Term       uint64
	Pos        int                  // the event that shows it
	Log        Log                  // of a leader that tells; it only grows
	LogKnown   bool                 // log holds
	EntryTerms map[uint64]entryTerm // entries, as its messages tell
	Acked      map[int]uint64       // by follower: up to where its log agrees
	AckAt      map[int]int          // the event that says so
	Floor      uint64               // the commit index that it may have come with
}

// entryTerm is an entry's term, and the event that tells.
type entryTerm struct {
	Term uint64
	Pos  int
}

// Ended reports whether a life of s is over, 0 being one that is not known.
func (s *Server) Ended(incarnation int) bool {
	return !s.Up || incarnation != 0 && incarnation != s.Incarnation
}
