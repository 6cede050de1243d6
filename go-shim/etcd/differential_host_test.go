package etcd

import (
	"slices"

	"go.etcd.io/raft/v3"
	pb "go.etcd.io/raft/v3/raftpb"
)

// host holds the liberties that a program takes with its storage and messages. raft/v3 tolerates all
// of them.
type host struct {
	// pageSize limits the entries that Storage returns per call, unless it is 0.
	pageSize uint64
	// bundlesHeartbeats is for a program with many groups. It rebuilds each heartbeat from a few fields,
	// drops every heartbeat reply, and replies to heartbeats itself.
	bundlesHeartbeats bool
	// sendsLastAppResp drops every MsgAppResp of a Ready but the last, as etcd's server does.
	sendsLastAppResp bool
}

// send returns the messages of a Ready that reach the network.
func (h host) send(messages []Message) (sent []Message) {
	isAppResp := func(m Message) bool { return fields(m).typ == pb.MsgAppResp }
	for i, wire := range messages {
		switch m := fields(wire); {
		case h.bundlesHeartbeats && m.typ == pb.MsgHeartbeatResp:
		case h.bundlesHeartbeats && m.typ == pb.MsgHeartbeat:
			sent = append(sent, message{typ: m.typ, from: m.from, to: m.to, term: m.term, commit: m.commit, context: m.context}.wire())
		case h.sendsLastAppResp && isAppResp(wire) && slices.ContainsFunc(messages[i+1:], isAppResp):
		default:
			sent = append(sent, wire)
		}
	}
	return sent
}

// pagedStorage returns at most size entries per call, unless size is 0.
type pagedStorage struct {
	*raft.MemoryStorage
	size uint64
}

func (s pagedStorage) Entries(lo, hi, maxSize uint64) ([]Entry, error) {
	if s.size > 0 {
		hi = min(hi, lo+s.size)
	}
	return s.MemoryStorage.Entries(lo, hi, maxSize)
}
