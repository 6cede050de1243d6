package plugin

import (
	"fmt"
	"strings"
	"sync"
	"testing"
	"time"

	"pontoon.dev/go-shim/trace"
	abi "pontoon.dev/inject/internal/pluginabi"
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

var opening sync.Once

// openLibrary loads faulty.c into the test's own process.
func openLibrary(t testing.TB) {
	opening.Do(func() {
		if err := abi.Open(compile(t), false); err != nil {
			t.Fatal(err)
		}
		abi.Do(abi.Call{Op: abi.Make, Servers: 1, Now: 2 * time.Hour})
	})
}

// appendRequest and appendReply return messages with their prefix.
func appendRequest(term, entries int) []byte {
	log := strings.TrimSuffix(strings.Repeat(`{"term":1,"command":"(9)"},`, entries), ",")
	return fmt.Appendf([]byte{2}, `{"AppendEntries":{"term":%d,"prev_log_index":7,"prev_log_term":1,"entries":[%s],"leader_commit":5}}`, term, log)
}

func appendReply(term int) []byte {
	return fmt.Appendf([]byte{1}, `{"AppendEntries":{"term":%d,"success":false,"conflict_index":3}}`, term)
}

// There are more messages than slots, so they evict each other.
func TestCacheDoesNotChangeDescriptions(t *testing.T) {
	openLibrary(t)
	messages := [][]byte{{1}, []byte("\x01not JSON"), appendRequest(1, maxCachedBytes/20)}
	for term := range len(described) {
		messages = append(messages, appendRequest(term, term%3), appendReply(term))
	}
	var buffer []byte // the caller may reuse it
	for _, data := range messages {
		for _, reply := range []bool{false, false, true, true, false} {
			buffer = append(buffer[:0], data...)
			got, ok := describe("Raft.Step", buffer, reply)
			if want, wantOK := describeJSON(data[1:], reply); got != want || ok != wantOK {
				t.Fatalf("%.200q, reply %v:\n got %+v, %v\nwant %+v, %v", data, reply, got, ok, want, wantOK)
			}
		}
	}
}

func TestRepeatedMessageIsNotDecodedAgain(t *testing.T) {
	openLibrary(t)
	data := appendRequest(1, 3)
	if n := testing.AllocsPerRun(10, func() { describe("Raft.Step", data, false) }); n != 0 {
		t.Errorf("%v allocations", n)
	}
}

// BenchmarkDescribe describes a request of three entries and its rejection.
func BenchmarkDescribe(b *testing.B) {
	openLibrary(b)
	for name, terms := range map[string]int{"repeated": 1, "distinct": 16 * len(described)} {
		var requests, replies [][]byte
		for term := range terms {
			requests, replies = append(requests, appendRequest(term, 3)), append(replies, appendReply(term))
		}
		b.Run(name, func(b *testing.B) {
			b.ReportAllocs()
			for i := range b.N {
				describe("Raft.Step", requests[i%terms], false)
				describe("Raft.Step", replies[i%terms], true)
			}
		})
	}
}
