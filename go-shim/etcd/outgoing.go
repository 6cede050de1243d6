package etcd

import (
	"bytes"

	pb "go.etcd.io/raft/v3/raftpb"

	"pontoon.dev/go-shim/internal/core"
)

// A message of the core travels in Message.Context. The other fields are for programs, which route,
// merge and drop messages by what the fields mean in raft/v3:
//
//   - A program may replace each MsgHeartbeat and MsgHeartbeatResp by its own, shared among groups.
//     The core's heartbeats belong to one group and one follower, so they are MsgApp and MsgAppResp.
//   - etcd's server sends only the last MsgAppResp of a Ready. That one carries the earlier ones.
//   - etcd's server writes a MsgApp without its Context if LogTerm equals Term, so LogTerm is 0.

// types holds the types of a request and of its reply. raft/v3 has no reply to MsgTimeoutNow.
var types = [...][2]pb.MessageType{
	core.AppendEntries:   {pb.MsgApp, pb.MsgAppResp},
	core.InstallSnapshot: {pb.MsgSnap, pb.MsgAppResp},
	core.RequestVote:     {pb.MsgVote, pb.MsgVoteResp},
	core.PreVote:         {pb.MsgPreVote, pb.MsgPreVoteResp},
	core.TimeoutNow:      {pb.MsgTimeoutNow},
	core.ReadIndex:       {pb.MsgReadIndex, pb.MsgReadIndexResp},
}

// outgoing appends the core's messages for the program to send.
func (rn *RawNode) outgoing(to []Message, messages []core.Message) []Message {
	var buffer [4]message
	acks := buffer[:0] // consecutive MsgAppResps for one server
	for i := range messages {
		m, ok := rn.convert(&messages[i])
		switch {
		case !ok:
		case m.typ != pb.MsgAppResp:
			to = append(to, m.wire())
		case len(acks) > 0 && acks[0].to != m.to:
			to = append(to, mergeAcks(acks))
			acks = append(acks[:0], m)
		default:
			acks = append(acks, m)
		}
	}
	if len(acks) > 0 {
		to = append(to, mergeAcks(acks))
	}
	return to
}

// convert returns the program's form of a message, or false if the message is not to be sent.
func (rn *RawNode) convert(from *core.Message) (m message, ok bool) {
	m = message{typ: types[from.Kind][0], from: rn.config.ID, to: from.To, term: rn.state.Term, commit: rn.state.CommitIndex, context: bytes.Clone(from.Data)}
	switch {
	case from.IsReply && (from.Kind == core.TimeoutNow || from.To == None):
		return m, false
	case from.IsReply:
		m.typ = types[from.Kind][1]
	case m.typ == pb.MsgSnap:
		m.snapshot = rn.startSnapshot(from.To, from.Ticket)
		return m, m.snapshot != nil
	default:
		rn.requests[from.To] = from.Ticket
	}
	if m.typ == pb.MsgApp {
		return m, true // Describe would decode every entry
	}
	if info, err := core.Describe(from.Data); err == nil {
		m.term, m.index, m.logTerm, m.reject = info.Term, info.Index, info.LogTerm, info.IsReply && !info.OK
	}
	return m, true
}

// mergeAcks makes one MsgAppResp that has all of acks in its Responses field. A program sees only
// the outer message, so that is the last rejection, or else the highest acknowledgement.
func mergeAcks(acks []message) Message {
	if len(acks) == 1 {
		return acks[0].wire()
	}
	outer := acks[0]
	responses := make([]Message, len(acks))
	for i, ack := range acks {
		responses[i] = ack.wire()
		if ack.reject || !outer.reject && ack.index >= outer.index {
			outer = ack
		}
	}
	outer.responses = responses
	return outer.wire()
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

// startSnapshot returns the snapshot for a MsgSnap, or nil if Storage has no suitable one yet.
func (rn *RawNode) startSnapshot(to, request uint64) *pb.Snapshot {
	snapshot, err := rn.config.Storage.Snapshot()
	index, _ := snapshotPosition(snapshot)
	rn.snapshots[to] = carried{request, rn.in(lossTimeout), index}
	if err != nil || index < rn.state.SnapshotIndex {
		rn.config.Logger.Infof("%x: no snapshot for %x yet: %v", rn.config.ID, to, err)
		rn.ReportSnapshot(to, SnapshotFailure)
		return nil
	}
	return snapshotPointer(&snapshot)
}

// ReportSnapshot tells the node whether the application succeeded in sending a snapshot (a MsgSnap
// message) to server id.
func (rn *RawNode) ReportSnapshot(id uint64, status SnapshotStatus) {
	snapshot, isInFlight := rn.snapshots[id]
	if !isInFlight {
		return
	}
	delete(rn.snapshots, id)
	if status == SnapshotFailure {
		_ = rn.took(rn.core.Undelivered(rn.now, id, snapshot.request))
	} else {
		_ = rn.took(rn.core.SnapshotSent(rn.now, id))
	}
}

// loseSnapshots fails the snapshots that the program has not reported in time. etcd's server never
// reports one whose connection hangs.
func (rn *RawNode) loseSnapshots() {
	for id, snapshot := range rn.snapshots {
		if snapshot.due <= rn.ticks {
			rn.ReportSnapshot(id, SnapshotFailure)
		}
	}
}
