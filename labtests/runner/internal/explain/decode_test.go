package explain

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"pontoon.dev/go-shim/trace"
)

// replicates is a leader of term 2 that replicates three entries, with a heartbeat whose
// prevLogIndex, prevLogTerm and leaderCommit all differ.
const replicates = `
	servers 3
	10 1>0 ask t2 : yes t2
	10 1>2 ask t2 : yes t2
	12 1 state leader t2
	12 1>0 append t2 : yes t2
	20 1 propose ok t2 i1
	20 1 propose ok t2 i2
	20 1 propose ok t2 i3
	21 1>0 append t2 e1/2 : yes t2
	22 1>0 append t2 i1/2 e2/2 : yes t2
	23 1>0 append t2 i3/2 c1 : yes t2
	24 1>2 append t2 i3/2 c1 : no t2
	25 1>2 append t2 e3/2 c1 : yes t2
	26 1 receive i1
	26 0 receive i1
`

// commitsEarly continues it with a commit that no majority supports.
const commitsEarly = replicates + `
	30 1 propose ok t2 i4
	31 1>0 append t2 i3/2 e1/2 c4
`

// change applies f to every request (Send) or reply (Reply) of one type.
func change(t *trace.Trace, kind trace.Kind, rpc trace.Type, f func(e *trace.Event, m *trace.Message)) *trace.Trace {
	types := map[uint64]trace.Type{}
	for i := range t.Events {
		e := &t.Events[i]
		if e.Kind == trace.Send {
			types[e.Message.ID] = e.Message.Type
		}
		if e.Kind == kind && types[e.Message.ID] == rpc {
			f(e, e.Message)
		}
	}
	return t
}

// unnamed makes AppendEntries look as if the recorder had recognised none of its integers.
func unnamed(t *trace.Trace, text func(e *trace.Event, m *trace.Message) string) *trace.Trace {
	return change(t, trace.Send, trace.AppendEntries, func(e *trace.Event, m *trace.Message) {
		m.Text = text(e, m)
		m.Term, m.Index, m.LogTerm, m.Commit = 0, 0, 0, 0
		m.SetMissing([]trace.Field{trace.FieldTerm, trace.FieldPrevLogIndex, trace.FieldPrevLogTerm, trace.FieldLeaderCommit})
	})
}

// expect checks the rules that a trace violates, in order, and the keys of its notices.
func expect(t *testing.T, recorded *trace.Trace, rules string, notices ...string) {
	t.Helper()
	var found []string
	for _, f := range Of(recorded) {
		found = append(found, f.Rule.ID)
	}
	if got := strings.Join(found, " "); got != rules {
		t.Errorf("found %q, want %q: %v", got, rules, Of(recorded))
	}
	if got := Unread(recorded); !slices.Equal(slices.Sorted(maps.Keys(got)), notices) {
		t.Errorf("notices %q, want %q", got, notices)
	}
}

func TestRequestFieldsAreInferredFromValues(t *testing.T) {
	for what, text := range map[string]func(e *trace.Event, m *trace.Message) string{
		"the paper's order": func(e *trace.Event, m *trace.Message) string {
			return fmt.Sprintf("A:%d B:%d C:%d D:%d E:%d", m.Term, e.Server, m.Index, m.LogTerm, m.Commit)
		},
		"another order, among other fields": func(e *trace.Event, m *trace.Message) string {
			return fmt.Sprintf("A:%d B:%d C:%d D:%d E:%d F:%d", m.Commit, m.ID, m.LogTerm, e.Peer, m.Index, m.Term)
		},
	} {
		t.Run(what, func(t *testing.T) {
			expect(t, unnamed(parse(t, replicates), text), "")
			expect(t, unnamed(parse(t, commitsEarly), text), "commit-majority")
		})
	}
}

func TestViolationsRestOnNoGuess(t *testing.T) {
	text := func(e *trace.Event, m *trace.Message) string {
		return fmt.Sprintf("A:%d B:%d C:%d D:%d E:%d", m.Term, e.Server, m.Index, m.LogTerm, m.Commit)
	}
	named, guessed := Violations(parse(t, commitsEarly)), Violations(unnamed(parse(t, commitsEarly), text))
	if len(named) == 0 || len(guessed) > 0 {
		t.Errorf("%d violations with known names, and %d with guessed ones", len(named), len(guessed))
	}
}

func TestImplausibleFieldsAreNotGuessed(t *testing.T) {
	nextIndex := func(_ *trace.Event, m *trace.Message) string {
		return fmt.Sprintf("A:%d B:%d C:%d D:%d", m.Term, m.Index+1, m.LogTerm, m.Commit)
	}
	recorded := unnamed(parse(t, replicates), nextIndex)
	expect(t, recorded, "", "Raft.append")
	if got, want := Unread(recorded)["Raft.append"], "-fields Term=YourField,PrevLogIndex=YourField"; !strings.Contains(got, want) {
		t.Errorf("no %q in %q", want, got)
	}
}

func TestStatusCodesAreInferredFromBehaviour(t *testing.T) {
	coded := func(script string, rpc trace.Type, field trace.Field, yes, no string) *trace.Trace {
		return change(parse(t, script), trace.Reply, rpc, func(_ *trace.Event, m *trace.Message) {
			m.Text = map[bool]string{true: yes, false: no}[m.OK]
			m.OK = false
			m.SetMissing([]trace.Field{field})
		})
	}
	for _, c := range [][2]string{{"Status:0 Hint:4", "Status:2 Hint:1"}, {"Status:2", "Status:0"}, {`Err:""`, "Err:mismatch"}, {"Behind:false", "Behind:true"}} {
		expect(t, coded(replicates, trace.AppendEntries, trace.FieldSuccess, c[0], c[1]), "")
		expect(t, coded(commitsEarly, trace.AppendEntries, trace.FieldSuccess, c[0], c[1]), "commit-majority")
	}
	// The leader reacts to this rejection with a snapshot, after one more heartbeat.
	snapshot := replace(replicates, "25 1>2 append t2 e3/2 c1", "25 1>2 append t2 i3/2 c1\n25 1>2 install t2 i1/2")
	expect(t, coded(snapshot, trace.AppendEntries, trace.FieldSuccess, "Status:0", "Status:2"), "")
	// A second rejection arrives after the leader has already gone back.
	late := replicates + `
		30 1 propose ok t2 i4
		30 1 propose ok t2 i5
		31 1>0 #7 append t2 i4/2 e1/2 c1
		31 1>0 #7 handle
		31 1>0 #7 no t2
		32 1>0 append t2 i3/2 e2/2 c1 : yes t2
		33 1>0 #7 return
		34 1>0 append t2 i5/2 c1 : yes t2`
	expect(t, coded(late, trace.AppendEntries, trace.FieldSuccess, "Status:0", "Status:2"), "")
	const unelected = replicates + "40 2>0 ask t3 : no t3\n41 2 state leader t3"
	expect(t, coded(unelected, trace.RequestVote, trace.FieldVoteGranted, "Result:1", "Result:2"), "vote-majority")
}

func TestReplyTermIsInferredFromValues(t *testing.T) {
	recorded := change(parse(t, replicates+"40 1>0 append t2 : no t1"), trace.Reply, trace.AppendEntries, func(_ *trace.Event, m *trace.Message) {
		m.Text, m.Term = fmt.Sprintf("Hint:0 Epoch:%d", m.Term), 0
		m.SetMissing([]trace.Field{trace.FieldTerm})
	})
	expect(t, recorded, "term-falls")
}

// truncates is a follower that loses acknowledged entries to a short AppendEntries.
const truncates = seen + `
	20 0>1 append t1 e3/1 : yes t1
	21 0>1 append t1 e1/1 : yes t1
	200 0>1 append t1 i3/1 : no t1
`

func TestRepliesWithoutTermUseTheRequestTerm(t *testing.T) {
	termless := func(script string) *trace.Trace {
		return change(parse(t, script), trace.Reply, trace.AppendEntries, func(_ *trace.Event, m *trace.Message) { m.Term = 0 })
	}
	expect(t, termless(truncates), "keep-matching")
	// The follower has moved on to term 2, so its rejection says nothing about its log.
	expect(t, termless(replace(truncates, "200 0>1", "100 1>2 ask t2 i3/1\n200 0>1")), "", "reply term")
	// It may have lost term 2 in a crash, and then had no term to report.
	expect(t, termless(replace(truncates, "200 0>1", "100 1>2 ask t2 i3/1\n110 1 kill\n120 1 make\n200 0>1")), "")
	// Term 2 is that of a killed instance, which keeps running.
	ghost := replace(truncates, "20 0>1", "13 1 kill\n14 1 make\n20 0>1", "200 0>1", "100 1>2 ask t2 L1\n200 0>1")
	expect(t, termless(ghost), "keep-matching")
	// Other replies have a term, so this handler returned early.
	expect(t, parse(t, replace(truncates, "no t1", "no")), "")
}

func TestUnreadableEntriesAreReportedAndVotesStillChecked(t *testing.T) {
	recorded := change(parse(t, replicates+"40 2>0 ask t3 : no t3\n41 2>0 append t3"), trace.Send, trace.AppendEntries, func(_ *trace.Event, m *trace.Message) {
		if m.Entries > 0 { // heartbeats stay readable
			m.SetMissing([]trace.Field{trace.FieldEntryTerm})
		}
	})
	expect(t, recorded, "vote-majority", "Raft.append")
	var text strings.Builder
	Write(&text, recorded, Of(recorded))
	const want = "Raft.append could not be read, so rules about logs and commits were not checked: labrun did not find the Term of a log entry"
	if !strings.Contains(strings.Join(strings.Fields(text.String()), " "), want) {
		t.Errorf("no %q in\n%s", want, &text)
	}
}

func TestTermRulesRunWhenIndexesDoNotFit(t *testing.T) {
	const relative = `
		servers 3
		10 0>1 ask t3 : yes t3
		20 0 propose ok t3 i1
		21 0>1 append t3 e1/3 : yes t3
		22 0 enter Snapshot i1
		23 0>1 append t3 i0/3 c9 : yes t3
		30 1 kill
		31 1 make
	`
	expect(t, parse(t, relative), "", "indexes")
	expect(t, parse(t, relative+"40 1>2 ask t1 L2"), "term-falls", "indexes")
}

func TestSecondVoteRPCIsNotTrusted(t *testing.T) {
	recorded := change(parse(t, seen+"20 2>1 ask t1 : yes t1"), trace.Send, trace.RequestVote, func(e *trace.Event, m *trace.Message) {
		m.Method = map[int]string{0: "Raft.RequestVote", 2: "Raft.Probe"}[e.Server]
	})
	expect(t, recorded, "", "Raft.Probe")
}

func TestUncheckedRulesAreReported(t *testing.T) {
	flagged := change(parse(t, seen), trace.Send, trace.RequestVote, func(_ *trace.Event, m *trace.Message) { m.Text = "Dry:false" })
	expect(t, flagged, "", "Raft.ask")
	reply := change(parse(t, seen), trace.Reply, trace.RequestVote, func(_ *trace.Event, m *trace.Message) { m.Known, m.Text = false, "A:true B:true" })
	expect(t, reply, "", "The reply to Raft.ask")
	expect(t, parse(t, seen+"20 0>1 ping"), "", "Raft.ping")

	unmade := &trace.Trace{Events: []trace.Event{{Kind: trace.Send, Server: trace.None, Peer: trace.None, Message: &trace.Message{ID: 1, Method: "Raft.AppendEntries"}}}}
	expect(t, unmade, "", "Make")
}

func TestRaftWithoutALogIsNotCalledUnreadable(t *testing.T) {
	recorded := change(parse(t, seen+"20 2>1 ask t1 : yes t1"), trace.Send, trace.RequestVote, func(_ *trace.Event, m *trace.Message) {
		m.SetMissing([]trace.Field{trace.FieldLastLogIndex, trace.FieldLastLogTerm})
	})
	expect(t, recorded, "one-vote", "Raft.ask")
	if got, want := Unread(recorded)["Raft.ask"], "Raft.ask has no LastLogIndex, LastLogTerm, so rules about the logs of candidates were not checked."; !strings.HasPrefix(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}
