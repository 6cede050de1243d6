package model

import (
	"pontoon.dev/go-shim/trace"
	"pontoon.dev/labrun/internal/explain/decode"
)

// Server is what is known about one server, across its incarnations.
type Server struct {
	ID          int
	Up          bool
	Incarnation int // counts from 1
	StartedAt   int // the position of its latest Make
	openLinks   int // how many links from or to it are open
	SeenTerm    uint64
	// SeenTermAt is the event that showed it in SeenTerm, its highest known term.
	SeenTermAt int
	// SentTerm is its highest term that reached another server, and so must be durable. A test disconnects a
	// server before killing it, and later writes may be lost.
	SentTerm   uint64
	SentTermAt int
	Entered    map[uint64]methodEntry // calls of GetState and Start in progress, by number

	// What messages show about its log and commit index. This survives restarts, because acknowledged entries must
	// be durable.
	Open         []*Call         // the requests that it is handling
	Busy         int             // how many of those may change its log
	unreadable   int             // how many of those may do so in a way that cannot be read
	Tail         decode.Position // its log reaches at least this entry, as of TailAt
	TailTerm     uint64          // the term of the leader whose request shows that
	TailAt       int
	TailCall     *Call // that request
	Shorter      *Call // the latest accepted request since then that ended before Tail
	previousTail previousTail
	LeaderTerm   uint64 // the highest term of a leader that sent it anything
	// Counted is an entry that it committed as leader, and that needed its own copy for a majority.
	Counted        decode.Position
	CountedAt      int
	TailVersion    int    // increases whenever Tail may have become invalid
	CommitReceived uint64 // the highest leaderCommit that it received
	Delivered      uint64 // the highest index that it sent on applyCh
	CommitAsLeader uint64 // the highest index that it may have committed as leader
	// Installed is the highest index of a snapshot that it was sent.
	Installed uint64
	// In its current incarnation: a bound of its commit index, and the latest Send of a leader that it handled.
	LatestCommit uint64
	latestSent   int

	// The state that it reports itself.
	Term               uint64
	members            membership
	Role               trace.Role
	RoleAt             int
	Log                Log
	Disk               disk
	Commit, Applied    uint64
	PersistedAfterKill uint64 // entries that it wrote while being killed, which may be lost
	Durable            durableState
	Installing         uint64 // the index of a snapshot that the state machine has yet to get
	VotedIn            uint64 // the latest term in which it voted
	VotedAt            int    // the position of that vote
	VotedTo            int    // the candidate
	PersistedAt        int    // the latest Persist
	Latest             Step   // its latest internal event
}

// previousTail is a server's Tail before a request that may have changed its log.
type previousTail struct {
	by       *Call
	tail     decode.Position
	tailTerm uint64
	tailCall *Call
}

// durableState is what a server had persisted while it was still connected.
type durableState struct {
	Term, Last uint64
	vote       int  // the candidate that it voted for in Term
	voted      bool // vote is known and cannot change in that term
	voteAt     int
	At         int
}

// disk is a server's persisted state.
type disk struct {
	Term   uint64
	Vote   int  // the candidate that it voted for in Term, or None
	Voted  bool // Vote is known
	VoteAt int  // the event that shows it
	Kept   bool // the vote is from an earlier incarnation
	log    Log
	Dirty  uint64 // entries from there on may differ from the server's
}

// Leadership is one leader's term.
type Leadership struct {
	Leader     int
	Term       uint64
	Pos        int                  // the event that shows it
	Log        Log                  // the log of a self-reporting leader, which only grows
	LogKnown   bool                 // Log is valid
	EntryTerms map[uint64]entryTerm // by index, as its requests show them
	ownIndexes []uint64             // the indexes in EntryTerms that have its own term, in order
	Acked      map[int]uint64       // by follower: the index up to which its log matches
	AckAt      map[int]int          // the event that says so
	Floor      uint64               // the highest commit index that it may have had when it was elected
}

// entryTerm is an entry's term, and the event that shows it.
type entryTerm struct {
	Term uint64
	Pos  int
}

// Ended reports whether an incarnation of s is over. Incarnation 0 is an unknown one.
func (s *Server) Ended(incarnation int) bool {
	return !s.Up || incarnation != 0 && incarnation != s.Incarnation
}
