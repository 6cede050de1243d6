package etcd

import pb "go.etcd.io/raft/v3/raftpb"

// catchUp delays the proposals of a follower that has just found its leader, and is behind.
// Such a follower may be sent a snapshot. A proposal that the leader applies before then is
// inside the snapshot, and the program waits in vain for its entry: a restarted etcd does
// so for seven seconds before it serves.
type catchUp struct {
	leader  uint64 // None if the follower delays nothing
	commit  uint64 // the leader's commit index when the follower found it
	due     uint64 // the tick at which the proposals leave anyway
	delayed []Message
}

// A follower delays at most so many proposals, for at most so many election timeouts.
const (
	delayedMax      = 1024
	delayedTimeouts = 10
)

// foundLeader notes the message by which this follower has learned who leads.
func (rn *RawNode) foundLeader(m *message) {
	c := &rn.catchUp
	c.leader, c.commit, c.due = m.from, m.commit, rn.in(delayedTimeouts)
}

// forward sends a proposal to the leader, now or once this follower has caught up.
func (rn *RawNode) forward(entries []Entry) {
	m := message{typ: pb.MsgProp, from: rn.config.ID, to: rn.state.Leader, entries: entries}
	rn.catchUp.delayed = append(rn.catchUp.delayed, m.wire())
	rn.releaseDelayed()
}

// releaseDelayed puts the delayed proposals into the next Ready, unless they have to wait on.
func (rn *RawNode) releaseDelayed() {
	c := &rn.catchUp
	if c.leader == rn.lead() && rn.state.CommitIndex < c.commit && rn.ticks < c.due && len(c.delayed) < delayedMax {
		return
	}
	rn.messages = append(rn.messages, c.delayed...)
	clear(c.delayed)
	*c = catchUp{delayed: c.delayed[:0]}
}
