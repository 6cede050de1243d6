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
func (rn *RawNode) outgoing(to []pb.Message, messages []core.Message) []pb.Message {
	for i := range messages {
		m := &messages[i]
		typ := types[m.Kind][0]
		if m.IsReply {
			typ = types[m.Kind][1]
		} else if typ == pb.MsgSnap {
			rn.snapshots[m.To] = carried{m.Ticket, rn.in(forgotten)}
		} else {
			rn.requests[m.To] = m.Ticket
		}
		out := pb.Message{Type: typ, From: rn.config.ID, To: m.To, Term: rn.state.Term, Commit: rn.state.CommitIndex, Context: bytes.Clone(m.Data)}
		if typ == pb.MsgSnap {
			snapshot, err := rn.config.Storage.Snapshot()
			if err != nil || snapshot.Metadata.Index < rn.state.SnapshotIndex {
				rn.config.Logger.Infof("%x: no snapshot for %x yet: %v", rn.config.ID, m.To, err)
				rn.ReportSnapshot(m.To, SnapshotFailure)
				continue
			}
			out.Snapshot = &snapshot
		}
		to = append(to, out)
	}
	return to
}

// Step takes a message from another server.
func (rn *RawNode) Step(m pb.Message) error {
	switch m.Type {
	case pb.MsgHup, pb.MsgBeat, pb.MsgUnreachable, pb.MsgSnapStatus, pb.MsgCheckQuorum,
		pb.MsgStorageAppend, pb.MsgStorageAppendResp, pb.MsgStorageApply, pb.MsgStorageApplyResp:
		return ErrStepLocalMsg
	case pb.MsgProp:
		return dropped(rn.propose(m))
	case pb.MsgTransferLeader:
		rn.TransferLeader(m.From)
		return nil
	}
	before := rn.lead()
	err := rn.receive(&m)
	if before != m.From && rn.lead() == m.From {
		rn.foundLeader(&m)
	}
	if errors.Is(err, core.ErrDecode) || errors.Is(err, core.ErrVersion) {
		rn.config.Logger.Warningf("%x: a %v from %x is not understood: do all servers of the cluster run on the same Raft? %v", rn.config.ID, m.Type, m.From, err)
	}
	return err
}

// receive gives a message to the core. A snapshot that the program has fetched may be newer
// than the one that the leader's core meant.
func (rn *RawNode) receive(m *pb.Message) error {
	if m.Type != pb.MsgSnap || m.Snapshot == nil {
		return rn.took(rn.core.Receive(rn.now, 0, m.Context))
	}
	at := &m.Snapshot.Metadata
	snapshot := snapshotAt(at.Index, at.Term, &at.ConfState)
	err := rn.took(rn.core.ReceiveSnapshot(rn.now, 0, m.Context, &snapshot))
	if err == nil && rn.state.SnapshotIndex == at.Index {
		rn.received = m.Snapshot
	}
	return err
}

// ReportUnreachable says that the last message to a server was not sent.
func (rn *RawNode) ReportUnreachable(id uint64) {
	_ = rn.took(rn.core.Undelivered(rn.now, id, rn.requests[id]))
}

// carried is a MsgSnap that the program is sending.
type carried struct {
	request uint64
	due     uint64 // the tick at which it counts as lost
}

// ReportSnapshot says how the sending of a MsgSnap went.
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
