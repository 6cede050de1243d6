package etcd

import (
	"fmt"
	"strings"

	"go.etcd.io/raft/v3"
	"go.etcd.io/raft/v3/raftpb"

	"pontoon.dev/go-shim/trace"
	"pontoon.dev/peers/internal/host"
)

func init() { host.Describe(describe) }

// describe tells what is in a request or a reply, as the package's documentation
// says.
func describe(data []byte, reply bool) (trace.Message, bool) {
	messages, err := decode(data)
	if err != nil || len(messages) == 0 {
		return trace.Message{}, false
	}
	count := map[raftpb.MessageType]int{}
	for i := range messages {
		if messages[i].GetTerm() != messages[0].GetTerm() || raft.IsResponseMsg(messages[i].GetType()) != reply {
			return trace.Message{}, false
		}
		count[messages[i].GetType()]++
	}
	only := func(types ...raftpb.MessageType) bool {
		n := 0
		for _, t := range types {
			n += count[t]
		}
		return n == len(messages)
	}
	var d trace.Message
	switch {
	case only(raftpb.MsgApp, raftpb.MsgHeartbeat):
		d = appendEntries(messages)
	case only(raftpb.MsgSnap, raftpb.MsgHeartbeat) && count[raftpb.MsgSnap] == 1:
		d = installSnapshot(messages)
	case only(raftpb.MsgVote) && len(messages) == 1:
		d = trace.Message{Type: trace.RequestVote, Index: messages[0].GetIndex(), LogTerm: messages[0].GetLogTerm()}
	case only(raftpb.MsgAppResp, raftpb.MsgHeartbeatResp):
		d = appendAnswer(messages, count[raftpb.MsgAppResp])
	case only(raftpb.MsgVoteResp) && len(messages) == 1:
		d = trace.Message{Type: trace.RequestVote, OK: !messages[0].GetReject()}
	default:
		return trace.Message{}, false
	}
	if d.Type == trace.Other {
		return d, false
	}
	d.Known, d.Term = true, messages[0].GetTerm()
	if len(messages) > 1 {
		d.Text = strings.TrimSpace(list(messages) + " " + d.Text)
	}
	return d, true
}

// appendEntries is one message for all: from the lowest entry that one of them
// goes on from to the highest that one of them has. It has no Type if that cannot
// be.
func appendEntries(messages []*raftpb.Message) trace.Message {
	d := trace.Message{Type: trace.AppendEntries}
	var last, lastTerm uint64
	any := false
	for _, m := range messages {
		d.Commit = max(d.Commit, m.GetCommit())
		if m.GetType() != raftpb.MsgApp {
			continue
		}
		if !any || m.GetIndex() < d.Index {
			d.Index, d.LogTerm = m.GetIndex(), m.GetLogTerm()
		}
		end, term := m.GetIndex()+uint64(len(m.Entries)), m.GetLogTerm()
		if n := len(m.Entries); n > 0 {
			term = m.Entries[n-1].GetTerm()
		}
		if !any || end > last {
			last, lastTerm = end, term
		}
		any = true
	}
	n := last - d.Index
	if n > spanMax {
		return trace.Message{}
	}
	if n > 0 {
		d.Entries, d.EntriesTerm = int(n), lastTerm
	}
	return d
}

// spanMax is more entries than any lab's log has.
const spanMax = 1 << 20

func installSnapshot(messages []*raftpb.Message) trace.Message {
	d := trace.Message{Type: trace.InstallSnapshot}
	for _, m := range messages {
		d.Commit = max(d.Commit, m.GetCommit())
		if m.GetType() == raftpb.MsgSnap && m.Snapshot != nil {
			d.Index, d.LogTerm = m.Snapshot.GetMetadata().GetIndex(), m.Snapshot.GetMetadata().GetTerm()
		}
	}
	return d
}

// appendAnswer is one answer for all. A rejection beside a success is about an
// entry that the follower has not: the success holds.
func appendAnswer(messages []*raftpb.Message, appends int) trace.Message {
	d := trace.Message{Type: trace.AppendEntries, OK: appends == 0}
	for _, m := range messages {
		switch {
		case m.GetType() != raftpb.MsgAppResp:
		case m.GetReject():
			d.Text = fmt.Sprintf("rejects index %d, hint %d of term %d", m.GetIndex(), m.GetRejectHint(), m.GetLogTerm())
		default:
			d.OK, d.Index = true, max(d.Index, m.GetIndex())
		}
	}
	return d
}

// list names messages, those of one type that follow each other once.
func list(messages []*raftpb.Message) string {
	var names []string
	for i := 0; i < len(messages); {
		n := i
		for n < len(messages) && messages[n].GetType() == messages[i].GetType() {
			n++
		}
		name := messages[i].GetType().String()
		if n-i > 1 {
			name = fmt.Sprintf("%d×%s", n-i, name)
		}
		if names = append(names, name); len(names) == 8 {
			names = append(names, "…")
			break
		}
		i = n
	}
	return strings.Join(names, " ")
}
