package hook

import (
	"reflect"
	"testing"

	"pontoon.dev/go-shim/trace"
)

// Header is embedded in requests.
type Header struct{ Term, From int }

// Each request below is of term 5 and refers to entry 8 of term 3.
func TestRequestsWithOtherNamesAreRead(t *testing.T) {
	type (
		logTermEntry struct{ LogIndex, LogTerm int }
		typoEntry    struct{ Trem, Size int }
		oneIntEntry  struct {
			Index, Era int
			Op         any
		}
		point    struct{ Index, Term int }
		snapshot struct {
			Index, Term int
			Bytes       []byte
		}
	)
	appended := trace.Message{Type: trace.AppendEntries, Known: true, Term: 5, Index: 8, LogTerm: 3, Entries: 1, EntriesTerm: 4, Commit: 6}
	asked := trace.Message{Type: trace.RequestVote, Known: true, Term: 5, Index: 8, LogTerm: 3}
	installed := trace.Message{Type: trace.InstallSnapshot, Known: true, Term: 5, Index: 8, LogTerm: 3}
	for _, c := range []struct {
		what, method string
		value        any
		want         trace.Message
	}{
		{"LogTerm in entries", "AppendEntries", struct {
			Term, PrevLogIndex, PrevLogTerm, LeaderCommit int
			Entries                                       []logTermEntry
		}{5, 8, 3, 6, []logTermEntry{{9, 4}}}, appended},
		{"misspellings", "AppendEntries", struct {
			Tern, PrveLogIndx, PrelogTerm, LeaderComit int
			Entires                                    []typoEntry
		}{5, 8, 3, 6, []typoEntry{{4, 1}}}, appended},
		{"descriptive names, and entries by type", "AppendAndVote", struct {
			SenderTerm, TermBeforeBatch, IndexBeforeBatch, CommittedUpTo int
			Batch                                                        []*oneIntEntry
		}{5, 3, 8, 6, []*oneIntEntry{{9, 4, nil}}}, appended},
		{"nested structs, and the RPC by its shape", "Replicate", struct {
			Header
			Prev   point
			Commit int
			One    *logEntry
		}{Header{5, 1}, point{8, 3}, 6, &logEntry{Term: 4}}, appended},
		{"a vote by its shape", "Elect", struct{ MyTerm, MyLastIndex, MyLastTerm int }{5, 8, 3}, asked},
		{"a vote that is not a pre-vote", "RequestVote", struct {
			Term, LastLogIndex, LastLogTerm int
			IsPreVote                       bool
		}{5, 8, 3, false}, asked},
		{"a pre-vote", "RequestVote", struct {
			Term, LastLogIndex, LastLogTerm int
			PreVote                         bool
		}{5, 8, 3, true}, trace.Message{Type: trace.PreVote}},
		{"a nested snapshot, by its shape", "CatchUp", struct {
			Term     int
			Snapshot *snapshot
		}{5, &snapshot{8, 3, []byte("x")}}, installed},
		{"a snapshot with the entries after it", "InstallSnapshot", struct {
			Term, LastIndex, LastTerm int
			Tail                      []logEntry
		}{5, 8, 3, make([]logEntry, 2)}, trace.Message{Type: trace.InstallSnapshot, Known: true, Term: 5, Index: 8, LogTerm: 3, Entries: 2}},
		{"one struct for all RPCs", "Deliver", struct {
			Kind, Term, PrevIndex, PrevTerm int
			Entries                         []logEntry
		}{}, trace.Message{}},
	} {
		got := (&Call{method: "Raft." + c.method, service: true}).describe(c.value, false)
		if got.Text = ""; got != c.want {
			t.Errorf("%s:\ngot  %+v\nwant %+v", c.what, got, c.want)
		}
	}
}

func TestRepliesWithOtherNamesAreRead(t *testing.T) {
	for i, c := range []struct {
		kind      trace.Type
		value     any
		known, ok bool
	}{
		{trace.RequestVote, struct {
			Term int
			Ok   bool
		}{5, true}, true, true},
		{trace.RequestVote, struct {
			TermNo        int
			OK, GivesVote bool
		}{5, true, false}, true, false},
		{trace.AppendEntries, struct {
			Term, XTerm int
			Rejected    bool
		}{5, 2, false}, true, true},
		{trace.AppendEntries, struct {
			Term  int
			Stale bool // the name does not say which value means success
		}{5, true}, false, false},
	} {
		got := (&Call{method: "Raft.X", service: true, kind: c.kind}).describe(c.value, true)
		if got.Term != 5 || got.Known != c.known || got.OK != c.ok {
			t.Errorf("%d: got %+v", i, got)
		}
	}
}

type (
	twoIntEntry struct{ X, Y int }
	codedArgs   struct {
		Term, B, A, C int
		Entries       []twoIntEntry
	}
)

func TestUnrecognisedFieldsAreListed(t *testing.T) {
	got := (&Call{method: "Raft.AppendEntries", service: true}).describe(codedArgs{5, 3, 8, 6, []twoIntEntry{{9, 4}}}, false)
	const want = "B:3 A:8 C:6 Entries:[X,Y] (not found: PrevLogIndex, PrevLogTerm, LeaderCommit, EntryTerm)"
	if got.Known || got.Term != 5 || got.Text != want {
		t.Errorf("got %+v", got)
	}
}

func TestFieldMapNamesTheRest(t *testing.T) {
	before := mapped
	t.Cleanup(func() { mapped = before })
	var err error
	if mapped, err = trace.ParseFieldMap("AppendEntries=VoteOnEntries,PrevLogIndex=A,PrevLogTerm=B,LeaderCommit=C,EntryTerm=Y,Success=Code:7"); err != nil {
		t.Fatal(err)
	}
	call := &Call{method: "Raft.VoteOnEntries", service: true}
	want := trace.Message{Type: trace.AppendEntries, Known: true, Term: 5, Index: 8, LogTerm: 3, Entries: 1, EntriesTerm: 4, Commit: 6}
	if got := call.describe(codedArgs{5, 3, 8, 6, []twoIntEntry{{9, 4}}}, false); got != want {
		t.Errorf("request: got %+v", got)
	}
	for code, ok := range map[int]bool{7: true, 0: false} {
		if got := call.describe(struct{ Term, Code int }{5, code}, true); !got.Known || got.OK != ok {
			t.Errorf("reply with code %d: got %+v", code, got)
		}
	}
}

func TestSnapshotsBefore2021AreRecorded(t *testing.T) {
	type image struct{ Data []byte }
	type message struct {
		CommandValid bool
		Command      any
		CommandIndex int
		IsSnapshot   bool
		NeedSnapshot bool
		State        []byte
		SnapshotAt   int
	}
	for _, c := range []struct {
		message            any
		recorded, snapshot bool
	}{
		{message{State: []byte("x")}, true, true},
		{message{Command: []byte("x")}, true, true},
		{message{CommandValid: true, CommandIndex: 9, IsSnapshot: true}, true, true},
		{message{CommandValid: true, CommandIndex: 9, Command: []byte("x"), NeedSnapshot: true, SnapshotAt: 4}, true, false},
		{message{Command: "new leader", SnapshotAt: 4}, false, false},
		{struct {
			CommandValid bool
			Snapshot     *image
		}{false, &image{}}, true, true},
		{struct { // 2017, without an index
			Index       int
			UseSnapshot bool
		}{0, true}, true, true},
	} {
		e, recorded := received(reflect.ValueOf(c.message))
		if recorded != c.recorded || e.Flag != c.snapshot || e.Flag && e.Digest != 0 {
			t.Errorf("%+v: recorded %v as %+v", c.message, recorded, e)
		}
	}
}

func TestNestedConstructorsStartOneServer(t *testing.T) {
	r, ends, applyCh := record(t), []*client{{0}, {1}}, make(chan int)
	outer := r.make("a Raft", false, ends, 0, nil, applyCh)
	r.make("a Raft", false, ends, 0, nil, applyCh).Is(&raft{})
	outer.Is(&raft{})
	r.want(r.events(trace.Make, trace.Kill), "Make 0 -1 false")
}
