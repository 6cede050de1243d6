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

// These reserved IDs exist for compatibility. go.etcd.io/raft/v3 uses them as message destinations
// with Config.AsyncStorageWrites, which Pontoon does not support.
const (
	LocalAppendThread uint64 = math.MaxUint64
	LocalApplyThread  uint64 = math.MaxUint64 - 1
)

// Errors of a node's methods.
var (
	// ErrStopped is returned by a Node's methods after Stop was called.
	ErrStopped = errors.New("raft: stopped")
	// ErrProposalDropped is returned if a proposal was neither appended to the log nor forwarded to
	// the leader, for example during a leadership transfer.
	ErrProposalDropped = errors.New("raft proposal dropped")
	// ErrStepLocalMsg: Step was given a local message type, which servers never send to each other.
	ErrStepLocalMsg = errors.New("raft: cannot step raft local message")
	// ErrStepPeerNotFound is returned for a reply from a server that is not a member.
	ErrStepPeerNotFound = errors.New("raft: cannot step as peer not found")
)

// StateType is a server's role.
type StateType uint64

// These are the roles that a server can have. StatePreCandidate is the role during PreVote.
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

// These are the values that the application passes to ReportSnapshot: the snapshot was sent
// successfully, or sending it failed.
const (
	SnapshotFinish  SnapshotStatus = 1
	SnapshotFailure SnapshotStatus = 2
)

// Peer is an initial member of a cluster. The Context field is application data, which is stored in
// the log entry that adds the member.
type Peer struct {
	ID      uint64
	Context []byte
}

// ReadState is the result of a ReadIndex call, whose rctx argument is returned in RequestCtx. The
// application may serve the read once it has applied the log up to Index.
type ReadState struct {
	Index      uint64
	RequestCtx []byte
}

// SoftState is a node's volatile state, which need not be stored: the ID of its leader and its own
// role. The Lead field is None if no leader is known.
type SoftState struct {
	Lead      uint64
	RaftState StateType
}

// MustSync reports whether a write to storage must be synced to disk, like the Ready.MustSync
// field. st is the new hard state, prevst is the previous one, and entsnum is the number of entries
// in the write. The result is true if there are entries, or if the term or the vote has changed.
// Ready.MustSync is also true if the committed entries remove a server.
func MustSync(st, prevst HardState, entsnum int) bool {
	now, before := readHardState(st), readHardState(prevst)
	return entsnum != 0 || now.vote != before.vote || now.term != before.term
}

// IsEmptyHardState reports whether st has no term, vote or commit index. In a Ready, an empty
// HardState means that the hard state has not changed.
func IsEmptyHardState(st HardState) bool { return readHardState(st) == hardState{} }

// IsEmptySnap reports whether sp is empty, that is, has index 0. An empty Snapshot means that there
// is no snapshot.
func IsEmptySnap(sp Snapshot) bool {
	index, _ := snapshotPosition(sp)
	return index == 0
}

// ProgressType distinguishes voters from learners.
type ProgressType byte

// These are the kinds of member. ProgressTypePeer is a voter, and ProgressTypeLearner is a learner.
const (
	ProgressTypePeer ProgressType = iota
	ProgressTypeLearner
)

// Status is a node's Raft state and its cluster's membership. On a leader, the Progress field has
// each member's replication progress; on other servers it is nil.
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
