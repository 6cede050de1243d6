package plugin

import (
	"testing"

	"pontoon.dev/go-shim/trace"
)

func TestJSONIsRecognisedLikeGoStructs(t *testing.T) {
	entries := trace.Message{Type: trace.AppendEntries, Known: true, Term: 3, Index: 7, LogTerm: 1, Entries: 2, EntriesTerm: 2, Commit: 5}
	for _, c := range []struct {
		json  string
		reply bool
		want  trace.Message
	}{
		{`{"AppendEntries":{"term":3,"prev_log_index":7,"prev_log_term":1,"entries":[{"term":1,"command":"(2)"},{"term":2,"command":[1,2]}],"leader_commit":5}}`, false, entries},
		{`{"Append":{"term":3,"prev_idx":7,"prev_term":1,"log":[[1,"(2)"],[2,"(2)"]],"commit":5}}`, false, entries},
		{`{"AppendEntriesArgs":{"term":3,"prevLogIndex":0,"prevLogTerm":0,"entries":[],"leaderCommit":0}}`, false, trace.Message{Type: trace.AppendEntries, Known: true, Term: 3}},
		{`{"AppendEntriesReply":{"term":3,"success":true,"conflict_term":null}}`, true, trace.Message{Type: trace.AppendEntries, Known: true, Term: 3, OK: true}},
		{`{"RequestVote":{"term":2,"last_log_index":4,"last_log_term":1}}`, false, trace.Message{Type: trace.RequestVote, Known: true, Term: 2, Index: 4, LogTerm: 1}},
		{`{"RequestVote":{"term":2}}`, false, trace.Message{Type: trace.RequestVote, Term: 2}},
		{`{"Vote":{"term":2,"granted":true}}`, true, trace.Message{Type: trace.RequestVote, Known: true, Term: 2, OK: true}},
		{`{"InstallSnapshot":{"term":2,"last_included_index":9,"last_included_term":1,"data":"(30)"}}`, false, trace.Message{Type: trace.InstallSnapshot, Known: true, Term: 2, Index: 9, LogTerm: 1}},
		{`{"Ping":{"":1,"0":2.5,"a_b":{},"aB":[null],"名":18446744073709551615}}`, false, trace.Message{}},
		{`"Ping"`, false, trace.Message{}},
		{`null`, true, trace.Message{}},
	} {
		got, _ := describeJSON([]byte(c.json), c.reply)
		if got.Text = ""; got != c.want {
			t.Errorf("%s:\n got %+v\nwant %+v", c.json, got, c.want)
		}
	}
}
