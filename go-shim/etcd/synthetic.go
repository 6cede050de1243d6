package etcd

import (
	"cmp"
	"encoding/binary"
	"errors"
	"math"
	"slices"

	pb "go.etcd.io/raft/v3/raftpb"

	"pontoon.dev/go-shim/internal/core"
)

// A program may pass Step a message of its own making, which has no message of the core in its Context.

// isIrrelevant reports whether raft/v3 ignores a message because its term is stale, or because it is meant
// for a server in another role. Dropping such a message is not an error.
func (rn *RawNode) isIrrelevant(m *message) bool {
	grantsPreVote := m.typ == pb.MsgPreVoteResp && !m.reject // its term has not begun yet
	switch {
	case m.term != 0 && m.term < rn.state.Term:
		return true
	case m.term > rn.state.Term && !grantsPreVote:
		return false
	}
	switch role := rn.state.Role; m.typ {
	case pb.MsgVote, pb.MsgPreVote:
		return false
	case pb.MsgApp, pb.MsgHeartbeat, pb.MsgSnap:
		return role == core.Leader
	case pb.MsgAppResp:
		return role != core.Leader
	case pb.MsgVoteResp:
		return role != core.Candidate
	case pb.MsgPreVoteResp:
		return role != core.PreCandidate
	case pb.MsgReadIndex:
		return !rn.state.HasLeader
	case pb.MsgReadIndexResp:
		return role != core.Follower
	default:
		return true // an unknown type
	}
}

// resume makes a leader contact a follower again without waiting for a tick, if replication to it is
// paused or incomplete. It starts a read whose result is discarded, because that sends a round of heartbeats.
func (rn *RawNode) resume(id uint64) {
	peers, _ := rn.core.Peers()
	isBehind := func(p core.Peer) bool { return p.ID == id && (p.Mode == core.Probe || p.Match < rn.state.LastIndex) }
	if slices.ContainsFunc(peers, isBehind) {
		_ = rn.took(rn.core.Read(rn.now, 0))
	}
}

// takeOver handles a MsgTimeoutNow that the program made itself: a follower campaigns without PreVote.
// A term of 0 stands for the current term.
func (rn *RawNode) takeOver(term uint64) error {
	if term == 0 {
		term = rn.state.Term
	}
	switch {
	case term <= rn.state.Term && rn.state.Role != core.Follower:
		return nil
	case term == 0: // the core accepts no message of term 0, and there is no leader to depose
		return rn.Campaign()
	}
	return rn.took(rn.core.Receive(rn.now, 0, encodeTimeoutNow(rn.config.ID, term)))
}

var errSnapshotSender = errors.New("its sender is not known to be the leader: set the message's Term")

// receiveOwnSnapshot installs the snapshot of a MsgSnap that the program made itself. A term of 0 stands
// for the lowest possible term, and the sender None for the known leader, if there is one.
//
// The core takes the sender for the leader of that term, and stops if another server leads it too. So
// it must forget a leader that was only guessed.
func (rn *RawNode) receiveOwnSnapshot(m *message, snapshot *core.Snapshot) error {
	term := cmp.Or(m.term, max(rn.state.Term, snapshot.Term))
	knowsLeader := term == rn.state.Term && rn.state.HasLeader
	from := m.from
	if knowsLeader {
		from = rn.state.Leader
	}
	if m.from != None && m.from != from || from == rn.config.ID {
		return errSnapshotSender
	}
	err := rn.took(rn.core.ReceiveSnapshot(rn.now, 0, encodeInstallSnapshot(from, rn.config.ID, term), snapshot))
	if err != nil || knowsLeader || m.term != 0 && from != None {
		return err
	} else if rn.config.ReadOnlyOption == ReadOnlyLeaseBased { // ForgetLeader would have no effect
		return rn.took(rn.core.ServerDown(rn.now, from))
	}
	return rn.ForgetLeader()
}

// encodeTimeoutNow returns a TimeoutNow request from server None.
func encodeTimeoutNow(to, term uint64) []byte { return encodeRequest(None, to, 6, term) }

// encodeInstallSnapshot returns an InstallSnapshot request in which every field is 0 or empty, except
// for the term and the flag of the last chunk. ReceiveSnapshot fills in the snapshot.
func encodeInstallSnapshot(from, to, term uint64) []byte {
	return append(encodeRequest(from, to, 4, term), 0, 0, 0, 0, 0, 0, 1)
}

// encodeRequest returns a message of the core up to its first field, the term. It uses version 2 of the
// encoding (rust/ffi/src/codec.rs), which every later core must read.
func encodeRequest(from, to, variant, term uint64) []byte {
	b := []byte{2}
	for _, n := range []uint64{from, to, variant, term} {
		b = appendInteger(b, n)
	}
	return b
}

// appendInteger appends n in bincode's variable-length encoding.
func appendInteger(b []byte, n uint64) []byte {
	switch {
	case n <= 250:
		return append(b, byte(n))
	case n <= math.MaxUint16:
		return binary.LittleEndian.AppendUint16(append(b, 251), uint16(n))
	case n <= math.MaxUint32:
		return binary.LittleEndian.AppendUint32(append(b, 252), uint32(n))
	}
	return binary.LittleEndian.AppendUint64(append(b, 253), n)
}
