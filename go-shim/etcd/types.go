package etcd

import (
	"errors"
	"fmt"
	"math"
	"strings"

	"go.etcd.io/raft/v3/tracker"
)

// None is the server ID that means no server.
const None uint64 = 0

// The message targets that raft/v3 uses only with Config.AsyncStorageWrites.
const (
	LocalAppendThread uint64 = math.MaxUint64
	LocalApplyThread  uint64 = math.MaxUint64 - 1
)

// Errors of a node's methods.
var (
	// ErrStopped: Stop was called.
	ErrStopped = errors.New("raft: stopped")
	// ErrProposalDropped: no leader can accept the proposal now.
	ErrProposalDropped = errors.New("raft proposal dropped")
	// ErrStepLocalMsg: Step was given a local message type, which servers never send to each other.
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

// String returns the constant's name.
func (st StateType) String() string {
	return [...]string{"StateFollower", "StateCandidate", "StateLeader", "StatePreCandidate"}[st]
}

// MarshalJSON writes the constant's name.
func (st StateType) MarshalJSON() ([]byte, error) { return fmt.Appendf(nil, "%q", st), nil }

// SnapshotStatus is the result of sending a snapshot.
type SnapshotStatus int

// The results for ReportSnapshot.
const (
	SnapshotFinish  SnapshotStatus = 1
	SnapshotFailure SnapshotStatus = 2
)

// Peer is an initial member of a cluster. Context is stored in the entry that adds it.
type Peer struct {
	ID      uint64
	Context []byte
}

// ReadState is the result of a ReadIndex. The program may read once it has applied the log up to
// Index.
type ReadState struct {
	Index      uint64
	RequestCtx []byte
}

// SoftState is the volatile state, which need not be stored. Lead is None if no leader is known.
type SoftState struct {
	Lead      uint64
	RaftState StateType
}

// MustSync reports whether a write must be synced, as Ready.MustSync does. That is true if it has
// entries, or if the term or the vote in st differs from prevst.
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

// ProgressType distinguishes voters from learners.
type ProgressType byte

// The types of a voter and of a learner.
const (
	ProgressTypePeer ProgressType = iota
	ProgressTypeLearner
)

// Status describes a node. Progress has an entry for each member, and is set only on a leader.
type Status struct {
	BasicStatus
	Config   tracker.Config
	Progress map[uint64]tracker.Progress
}

// MarshalJSON encodes the status in the same format as etcd's Raft.
func (s Status) MarshalJSON() ([]byte, error) {
	hard := readHardState(s.HardState)
	progress := make([]string, 0, len(s.Progress))
	for id, p := range s.Progress {
		progress = append(progress, fmt.Sprintf(`"%x":{"match":%d,"next":%d,"state":%q}`, id, p.Match, p.Next, p.State))
	}
	return fmt.Appendf(nil, `{"id":"%x","term":%d,"vote":"%x","commit":%d,"lead":"%x","raftState":%q,"applied":%d,"progress":{%s},"leadtransferee":"%x"}`,
		s.ID, hard.term, hard.vote, hard.commit, s.Lead, s.RaftState, s.Applied, strings.Join(progress, ","), s.LeadTransferee), nil
}

// String returns the status as JSON.
func (s Status) String() string {
	b, _ := s.MarshalJSON()
	return string(b)
}
