package etcd

import (
	"errors"

	pb "go.etcd.io/raft/v3/raftpb"

	"pontoon.dev/go-shim/internal/core"
)

// Step passes a message that was received from another server to the node.
func (rn *RawNode) Step(wire Message) error {
	m, err := readMessage(wire)
	if err != nil {
		return err
	}
	return rn.stepMessage(&m)
}

func (rn *RawNode) stepMessage(m *message) error {
	switch m.typ {
	case pb.MsgHup, pb.MsgBeat, pb.MsgUnreachable, pb.MsgSnapStatus, pb.MsgCheckQuorum,
		pb.MsgStorageAppend, pb.MsgStorageAppendResp, pb.MsgStorageApply, pb.MsgStorageApplyResp:
		return ErrStepLocalMsg
	case pb.MsgAppResp, pb.MsgVoteResp, pb.MsgHeartbeatResp, pb.MsgReadIndexResp, pb.MsgPreVoteResp:
		if !rn.isMember(m.from) {
			return ErrStepPeerNotFound
		}
	case pb.MsgProp:
		return dropped(rn.propose(m.entries))
	case pb.MsgTransferLeader:
		if m.term == 0 || m.term >= rn.state.Term {
			rn.TransferLeader(m.from)
		}
		return nil
	case pb.MsgForgetLeader:
		return rn.ForgetLeader()
	case pb.MsgReadIndex:
		if len(m.entries) > 0 && (m.from == None || m.from == rn.config.ID) { // the program made it
			rn.ReadIndex(readEntry(m.entries[0]).data)
			return nil
		}
	case pb.MsgTimeoutNow:
		rn.rejectSkipped(0)
		if len(m.context) == 0 { // the program made it
			return rn.takeOver(m.term)
		}
	case pb.MsgVote, pb.MsgPreVote:
		if rn.isNew && rn.config.ReadOnlyOption == ReadOnlyLeaseBased {
			// The core rejects votes for an election timeout after its start, in case it granted a
			// lease before. A new server granted none.
			rn.now = max(rn.now, rn.config.electionMS())
		}
	}
	if m.typ == pb.MsgHeartbeatResp && len(m.context) == 0 { // the program made it
		rn.resume(m.from)
		return nil
	}
	before := rn.lead()
	err := rn.receive(m)
	if err == nil {
		rn.noteBootstrapEnd(m)
	}
	if before != m.from && rn.lead() == m.from {
		rn.isNew = false
		rn.foundLeader(m)
	}
	if err == nil && m.typ == pb.MsgAppResp && m.term == rn.state.Term {
		rn.activeUntil[m.from] = rn.in(1)
	}
	if errors.Is(err, core.ErrDecode) || errors.Is(err, core.ErrVersion) {
		rn.config.Logger.Warningf("%x: a %v from %x cannot be decoded: do all servers of the cluster run on the same Raft? %v", rn.config.ID, m.typ, m.from, err)
	} else if err != nil {
		rn.config.Logger.Warningf("%x: dropping a %v from %x: %v", rn.config.ID, m.typ, m.from, err)
	}
	if len(m.context) == 0 && rn.isIrrelevant(m) { // the program made it, and may stop on any error
		return nil
	}
	return err
}

// receive gives a message to the core. A snapshot that the program has fetched may be newer
// than the one that the leader's core meant.
func (rn *RawNode) receive(m *message) error {
	if m.typ == pb.MsgAppResp && len(m.responses) > 0 { // see mergeAcks
		for _, wire := range m.responses {
			ack, _ := readMessage(wire) // the core rejects an empty one
			if err := rn.took(rn.core.Receive(rn.now, 0, ack.context)); err != nil {
				return err
			}
		}
		return nil
	}
	if m.typ != pb.MsgSnap || m.snapshot == nil {
		return rn.took(rn.core.Receive(rn.now, 0, m.context))
	}
	index, term := snapshotPosition(wireSnapshot(m.snapshot))
	snapshot := snapshotAt(index, term, snapshotMembers(wireSnapshot(m.snapshot)))
	before := rn.state.SnapshotIndex
	var err error
	if len(m.context) == 0 { // the program made it
		err = rn.receiveOwnSnapshot(m, &snapshot)
	} else {
		err = rn.took(rn.core.ReceiveSnapshot(rn.now, 0, m.context, &snapshot))
	}
	if err == nil && rn.state.SnapshotIndex == index && index > before {
		rn.received = m.snapshot
		rn.updateMembers()
		rn.changes.settled, rn.changes.changing = index, 0
		rn.changes.isPartial = false
	}
	return err
}
