package etcd

import (
	"slices"
	"testing"

	"go.etcd.io/raft/v3/raftpb"

	"pontoon.dev/go-shim/trace"
	"pontoon.dev/peers/internal/labtest"
)

func entries(terms ...uint64) []*raftpb.Entry {
	var all []*raftpb.Entry
	for _, term := range terms {
		all = append(all, &raftpb.Entry{Term: &term, Data: []byte("command")})
	}
	return all
}

var described = []struct {
	what     string
	messages []*raftpb.Message
	want     trace.Message // without Known; no Type: not to be understood
}{
	{"entries", []*raftpb.Message{{Type: raftpb.MsgApp.Enum(), Term: new(uint64(3)), Index: new(uint64(5)), LogTerm: new(uint64(2)), Entries: entries(2, 3), Commit: new(uint64(4))}},
		trace.Message{Type: trace.AppendEntries, Term: 3, Index: 5, LogTerm: 2, Entries: 2, EntriesTerm: 3, Commit: 4}},
	{"no entries", []*raftpb.Message{{Type: raftpb.MsgApp.Enum(), Term: new(uint64(3)), Index: new(uint64(5)), LogTerm: new(uint64(2)), Commit: new(uint64(4))}},
		trace.Message{Type: trace.AppendEntries, Term: 3, Index: 5, LogTerm: 2, Commit: 4}},
	{"a heartbeat", []*raftpb.Message{{Type: raftpb.MsgHeartbeat.Enum(), Term: new(uint64(3)), Commit: new(uint64(4))}},
		trace.Message{Type: trace.AppendEntries, Term: 3, Commit: 4}},
	{"pipelined entries", []*raftpb.Message{
		{Type: raftpb.MsgApp.Enum(), Term: new(uint64(3)), Index: new(uint64(5)), LogTerm: new(uint64(2)), Entries: entries(2), Commit: new(uint64(4))},
		{Type: raftpb.MsgHeartbeat.Enum(), Term: new(uint64(3)), Commit: new(uint64(3))},
		{Type: raftpb.MsgApp.Enum(), Term: new(uint64(3)), Index: new(uint64(6)), LogTerm: new(uint64(2)), Entries: entries(2, 3), Commit: new(uint64(5))},
		{Type: raftpb.MsgApp.Enum(), Term: new(uint64(3)), Index: new(uint64(8)), LogTerm: new(uint64(3)), Commit: new(uint64(6))}},
		trace.Message{Type: trace.AppendEntries, Term: 3, Index: 5, LogTerm: 2, Entries: 3, EntriesTerm: 3, Commit: 6, Text: "MsgApp MsgHeartbeat 2×MsgApp"}},
	{"entries sent again, from an earlier one", []*raftpb.Message{
		{Type: raftpb.MsgApp.Enum(), Term: new(uint64(3)), Index: new(uint64(8)), LogTerm: new(uint64(3))},
		{Type: raftpb.MsgApp.Enum(), Term: new(uint64(3)), Index: new(uint64(5)), LogTerm: new(uint64(1)), Entries: entries(2)}},
		trace.Message{Type: trace.AppendEntries, Term: 3, Index: 5, LogTerm: 1, Entries: 3, EntriesTerm: 3, Text: "2×MsgApp"}},
	{"more entries than there can be", []*raftpb.Message{{Type: raftpb.MsgApp.Enum(), Term: new(uint64(3)), Index: new(uint64(1))}, {Type: raftpb.MsgApp.Enum(), Term: new(uint64(3)), Index: new(uint64(1 << 40))}}, trace.Message{}},
	{"a vote request", []*raftpb.Message{{Type: raftpb.MsgVote.Enum(), Term: new(uint64(4)), Index: new(uint64(7)), LogTerm: new(uint64(3))}},
		trace.Message{Type: trace.RequestVote, Term: 4, Index: 7, LogTerm: 3}},
	{"a snapshot", []*raftpb.Message{
		{Type: raftpb.MsgSnap.Enum(), Term: new(uint64(3)), Snapshot: &raftpb.Snapshot{Data: []byte("x"), Metadata: &raftpb.SnapshotMetadata{Index: new(uint64(20)), Term: new(uint64(2))}}},
		{Type: raftpb.MsgHeartbeat.Enum(), Term: new(uint64(3)), Commit: new(uint64(9))}},
		trace.Message{Type: trace.InstallSnapshot, Term: 3, Index: 20, LogTerm: 2, Commit: 9, Text: "MsgSnap MsgHeartbeat"}},
	{"two terms", []*raftpb.Message{{Type: raftpb.MsgHeartbeat.Enum(), Term: new(uint64(3))}, {Type: raftpb.MsgHeartbeat.Enum(), Term: new(uint64(4))}}, trace.Message{}},
	{"entries and a vote request", []*raftpb.Message{{Type: raftpb.MsgApp.Enum(), Term: new(uint64(3))}, {Type: raftpb.MsgVote.Enum(), Term: new(uint64(3))}}, trace.Message{}},
	{"what this Raft does not send", []*raftpb.Message{{Type: raftpb.MsgTimeoutNow.Enum(), Term: new(uint64(3))}}, trace.Message{}},
	{"an answer as a request", []*raftpb.Message{{Type: raftpb.MsgAppResp.Enum(), Term: new(uint64(3))}, {Type: raftpb.MsgApp.Enum(), Term: new(uint64(3))}}, trace.Message{}},
}

var describedReplies = []struct {
	what     string
	messages []*raftpb.Message
	want     trace.Message
}{
	{"accepted", []*raftpb.Message{{Type: raftpb.MsgAppResp.Enum(), Term: new(uint64(3)), Index: new(uint64(7))}},
		trace.Message{Type: trace.AppendEntries, Term: 3, Index: 7, OK: true}},
	{"rejected", []*raftpb.Message{{Type: raftpb.MsgAppResp.Enum(), Term: new(uint64(3)), Index: new(uint64(7)), Reject: new(true), RejectHint: new(uint64(4)), LogTerm: new(uint64(2))}},
		trace.Message{Type: trace.AppendEntries, Term: 3, Text: "rejects index 7, hint 4 of term 2"}},
	{"a heartbeat", []*raftpb.Message{{Type: raftpb.MsgHeartbeatResp.Enum(), Term: new(uint64(3))}},
		trace.Message{Type: trace.AppendEntries, Term: 3, OK: true}},
	{"rejected, beside a heartbeat", []*raftpb.Message{{Type: raftpb.MsgHeartbeatResp.Enum(), Term: new(uint64(3))}, {Type: raftpb.MsgAppResp.Enum(), Term: new(uint64(3)), Index: new(uint64(7)), Reject: new(true)}},
		trace.Message{Type: trace.AppendEntries, Term: 3, Text: "MsgHeartbeatResp MsgAppResp rejects index 7, hint 0 of term 0"}},
	{"a part is accepted", []*raftpb.Message{{Type: raftpb.MsgAppResp.Enum(), Term: new(uint64(3)), Index: new(uint64(5))}, {Type: raftpb.MsgAppResp.Enum(), Term: new(uint64(3)), Index: new(uint64(7)), Reject: new(true), RejectHint: new(uint64(5)), LogTerm: new(uint64(1))}},
		trace.Message{Type: trace.AppendEntries, Term: 3, Index: 5, OK: true, Text: "2×MsgAppResp rejects index 7, hint 5 of term 1"}},
	{"a vote", []*raftpb.Message{{Type: raftpb.MsgVoteResp.Enum(), Term: new(uint64(3))}}, trace.Message{Type: trace.RequestVote, Term: 3, OK: true}},
	{"no vote", []*raftpb.Message{{Type: raftpb.MsgVoteResp.Enum(), Term: new(uint64(3)), Reject: new(true)}}, trace.Message{Type: trace.RequestVote, Term: 3}},
	{"a vote beside something else", []*raftpb.Message{{Type: raftpb.MsgVoteResp.Enum(), Term: new(uint64(3))}, {Type: raftpb.MsgAppResp.Enum(), Term: new(uint64(3))}}, trace.Message{}},
	{"a request as an answer", []*raftpb.Message{{Type: raftpb.MsgApp.Enum(), Term: new(uint64(3))}}, trace.Message{}},
}

func TestDescribe(t *testing.T) {
	var samples [][]byte
	check := func(what string, reply bool, messages []*raftpb.Message, want trace.Message) {
		t.Helper()
		data, err := encode(messages)
		if err != nil {
			t.Fatal(err)
		}
		samples = append(samples, data)
		want.Known = want.Type != trace.Other
		if got, ok := trace.Describe("Raft.Step", data, reply); ok != want.Known || got != want {
			t.Errorf("%s: %+v, %v, want\n%+v", what, got, ok, want)
		}
	}
	for _, c := range described {
		check(c.what, false, c.messages, c.want)
	}
	for _, c := range describedReplies {
		check("the answer: "+c.what, true, c.messages, c.want)
	}
	labtest.Hostile(t, samples...)
}

// Requests of one server that are dealt with at once get their own answers each.
func TestAnswersGoToTheirRequests(t *testing.T) {
	ask := func(messages ...*raftpb.Message) *exchange {
		return &exchange{messages, make(chan []*raftpb.Message, 1)}
	}
	waiting := []*exchange{
		ask(&raftpb.Message{Type: raftpb.MsgApp.Enum(), From: new(uint64(2)), Term: new(uint64(1))}), // outdated: the node says nothing
		ask(&raftpb.Message{Type: raftpb.MsgApp.Enum(), From: new(uint64(2)), Term: new(uint64(3))}, &raftpb.Message{Type: raftpb.MsgHeartbeat.Enum(), From: new(uint64(2)), Term: new(uint64(3))}),
		ask(&raftpb.Message{Type: raftpb.MsgVote.Enum(), From: new(uint64(3)), Term: new(uint64(3))}),
		ask(&raftpb.Message{Type: raftpb.MsgApp.Enum(), From: new(uint64(2)), Term: new(uint64(3))}),
	}
	answers := []*raftpb.Message{ // as the node puts them: heartbeats' first
		{Type: raftpb.MsgHeartbeatResp.Enum(), To: new(uint64(2)), Term: new(uint64(3))},
		{Type: raftpb.MsgAppResp.Enum(), To: new(uint64(2)), Term: new(uint64(3)), Index: new(uint64(7)), Reject: new(true)},
		{Type: raftpb.MsgVoteResp.Enum(), To: new(uint64(3)), Term: new(uint64(3))},
		{Type: raftpb.MsgAppResp.Enum(), To: new(uint64(2)), Term: new(uint64(3)), Index: new(uint64(5))},
		{Type: raftpb.MsgAppResp.Enum(), To: new(uint64(1)), Term: new(uint64(3)), Index: new(uint64(1))},
	}
	rest := answer(waiting, answers)
	if len(rest) != 1 || rest[0].GetTo() != 1 {
		t.Errorf("nobody's are %v", rest)
	}
	for i, want := range [][]int{nil, {1, 0}, {2}, {3}} {
		var all []*raftpb.Message
		for _, at := range want {
			all = append(all, answers[at])
		}
		got := <-waiting[i].reply
		if !slices.EqualFunc(got, all, func(a, b *raftpb.Message) bool { return a == b }) {
			t.Errorf("exchange %d has the answers %v, want %v", i, got, all)
		}
	}
}
