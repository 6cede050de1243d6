package etcd

import (
	"bytes"
	"errors"

	pb "go.etcd.io/raft/v3/raftpb"

	"pontoon.dev/go-shim/internal/core"
)

// A message of the core travels in pb.Message.Context. The rest of the pb.Message is for
// programs, which look at some of it. Two things are because of etcd's server:
//
//   - Of several MsgAppResp it sends only the last, and it complains if MsgHeartbeats come
//     irregularly. So there are none of either.
//   - It writes a MsgApp without its Context if LogTerm is Term. So LogTerm is 0.

// types are those of a request and its reply.
var types = [...][2]pb.MessageType{
	core.AppendEntries:   {pb.MsgApp, pb.MsgHeartbeatResp},
	core.InstallSnapshot: {pb.MsgSnap, pb.MsgHeartbeatResp},
	core.RequestVote:     {pb.MsgVote, pb.MsgVoteResp},
	core.PreVote:         {pb.MsgPreVote, pb.MsgPreVoteResp},
	core.TimeoutNow:      {pb.MsgTimeoutNow, pb.MsgHeartbeatResp},
	core.ReadIndex:       {pb.MsgReadIndex, pb.MsgReadIndexResp},
}

// outgoing appends the core's messages for the program to send.
func (rn *RawNode) outgoing(to []Message, messages []core.Message) []Message {
	for i := range messages {
		m := &messages[i]
		typ := types[m.Kind][0]
		if m.IsReply {
			typ = types[m.Kind][1]
		} else if typ == pb.MsgSnap {
			rn.snapshots[m.To] = carried{request: m.Ticket, due: rn.in(lossTimeout)}
		} else {
			rn.requests[m.To] = m.Ticket
		}
		out := message{typ: typ, from: rn.config.ID, to: m.To, term: rn.state.Term, commit: rn.state.CommitIndex, context: bytes.Clone(m.Data)}
		if typ == pb.MsgSnap {
			snapshot, err := rn.config.Storage.Snapshot()
			index, _ := snapshotPosition(snapshot)
			if err != nil || index < rn.state.SnapshotIndex {
				rn.config.Logger.Infof("%x: no snapshot for %x yet: %v", rn.config.ID, m.To, err)
				rn.ReportSnapshot(m.To, SnapshotFailure)
				continue
			}
			out.snapshot = snapshotPointer(snapshot)
			rn.snapshots[m.To] = carried{m.Ticket, rn.in(lossTimeout), index}
		}
		to = append(to, out.wire())
	}
	return to
}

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
		rn.TransferLeader(m.from)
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
	}
	before := rn.lead()
	err := rn.receive(m)
	if before != m.from && rn.lead() == m.from {
		rn.foundLeader(m)
	}
	if errors.Is(err, core.ErrDecode) || errors.Is(err, core.ErrVersion) {
		rn.config.Logger.Warningf("%x: a %v from %x cannot be decoded: do all servers of the cluster run on the same Raft? %v", rn.config.ID, m.typ, m.from, err)
	} else if err != nil {
		rn.config.Logger.Warningf("%x: dropping a %v from %x: %v", rn.config.ID, m.typ, m.from, err)
	}
	return err
}

// receive gives a message to the core. A snapshot that the program has fetched may be newer
// than the one that the leader's core meant.
func (rn *RawNode) receive(m *message) error {
	if m.typ != pb.MsgSnap || m.snapshot == nil {
		return rn.took(rn.core.Receive(rn.now, 0, m.context))
	}
	index, term := snapshotPosition(wireSnapshot(m.snapshot))
	snapshot := snapshotAt(index, term, snapshotMembers(wireSnapshot(m.snapshot)))
	before := rn.state.SnapshotIndex
	err := rn.took(rn.core.ReceiveSnapshot(rn.now, 0, m.context, &snapshot))
	if err == nil && rn.state.SnapshotIndex == index && index > before {
		rn.received, rn.members = m.snapshot, rn.readMembers()
		rn.changes.settled, rn.changes.changing = index, 0
	}
	return err
}

// ReportUnreachable tells the node that the application could not send the last message to server
// id.
func (rn *RawNode) ReportUnreachable(id uint64) {
	_ = rn.took(rn.core.Undelivered(rn.now, id, rn.requests[id]))
}

// carried is a MsgSnap that the program is sending.
type carried struct {
	request uint64
	due     uint64 // the tick at which it counts as lost
	index   uint64
}

// ReportSnapshot tells the node whether the application succeeded in sending a snapshot (a MsgSnap
// message) to server id.
func (rn *RawNode) ReportSnapshot(id uint64, status SnapshotStatus) {
	snapshot := rn.snapshots[id]
	delete(rn.snapshots, id)
	if status == SnapshotFailure {
		_ = rn.took(rn.core.Undelivered(rn.now, id, snapshot.request))
	} else {
		_ = rn.took(rn.core.SnapshotSent(rn.now, id))
	}
}

// loseSnapshots reports those that the program has forgotten: etcd's server waits for ever
// if the network swallows one.
func (rn *RawNode) loseSnapshots() {
	for id, snapshot := range rn.snapshots {
		if snapshot.due <= rn.ticks {
			rn.ReportSnapshot(id, SnapshotFailure)
		}
	}
}
