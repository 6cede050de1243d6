package etcd

import (
	"errors"
	"fmt"
	"math"
	"strings"

	"go.etcd.io/raft/v3/tracker"
)

// None is the number of no server.
const None uint64 = 0

// The targets of messages that only Config.AsyncStorageWrites has.
const (
	LocalAppendThread uint64 = math.MaxUint64
	LocalApplyThread  uint64 = math.MaxUint64 - 1
)

// What a node answers with.
var (
	// ErrStopped: Stop was called.
	ErrStopped = errors.New("raft: stopped")
	// ErrProposalDropped: no leader takes it now.
	ErrProposalDropped = errors.New("raft proposal dropped")
	// ErrStepLocalMsg: no server sends such a message.
	ErrStepLocalMsg = errors.New("raft: cannot step raft local message")
	// ErrStepPeerNotFound is returned for a reply from a server that is not a member.
	ErrStepPeerNotFound = errors.New("raft: cannot step as peer not found")
)

// StateType is a server's role.
type StateType uint64

// The roles, in the core's order.
const (
	StateFollower StateType = iota
	StateCandidate
	StateLeader
	StatePreCandidate
)

// String is the constant's name.
func (st StateType) String() string {
	return [...]string{"StateFollower", "StateCandidate", "StateLeader", "StatePreCandidate"}[st]
}

// MarshalJSON writes the constant's name.
func (st StateType) MarshalJSON() ([]byte, error) { return fmt.Appendf(nil, "%q", st), nil }

// SnapshotStatus is how the sending of a snapshot went.
type SnapshotStatus int

// The ways.
const (
	SnapshotFinish  SnapshotStatus = 1
	SnapshotFailure SnapshotStatus = 2
)

// Peer is a first member of a cluster. Context goes into the entry that adds it.
type Peer struct {
	ID      uint64
	Context []byte
}

// ReadState answers a ReadIndex: the program may read once it has applied the log up to
// Index.
type ReadState struct {
	Index      uint64
	RequestCtx []byte
}

// SoftState is what need not be stored. Lead is None if no leader is known.
type SoftState struct {
	Lead      uint64
	RaftState StateType
}

// MustSync is Ready.MustSync for a hard state, the one before, and a number of entries.
func MustSync(st, prevst HardState, entsnum int) bool {
	now, before := readHardState(st), readHardState(prevst)
	return entsnum != 0 || now.vote != before.vote || now.term != before.term
}

// IsEmptyHardState reports whether nothing was stored yet, or nothing has changed.
func IsEmptyHardState(st HardState) bool { return readHardState(st) == hardState{} }

// IsEmptySnap reports whether there is no snapshot.
func IsEmptySnap(sp Snapshot) bool {
	index, _ := snapshotPosition(sp)
	return index == 0
}

// ProgressType is what a server counts for.
type ProgressType byte

// The types.
const (
	ProgressTypePeer ProgressType = iota
	ProgressTypeLearner
)

// Status is a node. Only a leader has a Progress, of all members.
type Status struct {
	BasicStatus
	Config   tracker.Config
	Progress map[uint64]tracker.Progress
}

// MarshalJSON writes it as etcd's Raft does, for programs that read it.
func (s Status) MarshalJSON() ([]byte, error) {
	hard := readHardState(s.HardState)
	progress := make([]string, 0, len(s.Progress))
	for id, p := range s.Progress {
		progress = append(progress, fmt.Sprintf(`"%x":{"match":%d,"next":%d,"state":%q}`, id, p.Match, p.Next, p.State))
	}
	return fmt.Appendf(nil, `{"id":"%x","term":%d,"vote":"%x","commit":%d,"lead":"%x","raftState":%q,"applied":%d,"progress":{%s},"leadtransferee":"%x"}`,
		s.ID, hard.term, hard.vote, hard.commit, s.Lead, s.RaftState, s.Applied, strings.Join(progress, ","), s.LeadTransferee), nil
}

// String is the JSON.
func (s Status) String() string {
	b, _ := s.MarshalJSON()
	return string(b)
}
