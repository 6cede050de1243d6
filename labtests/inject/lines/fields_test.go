package lines

import (
	"reflect"
	"strings"
	"sync/atomic"
	"testing"

	"pontoon.dev/go-shim/trace"
)

type (
	testRole  int
	testEntry struct {
		Index, Term int
		Command     any
	}
	testLog struct {
		entries   []*testEntry
		committed uint64
	}
	testProgress struct{ next, match int }
)

func TestFieldsAreFoundInManyShapes(t *testing.T) {
	Role("Leader", "testRole", 2)
	Role("leader", "", 2)
	vote := 1
	type ApplyMsg testEntry
	type nestedRaft struct {
		outbox         []ApplyMsg
		pendingEntries []testEntry
		curTerm        atomic.Int64
		status         testRole
		votedFor       *int
		log            *testLog
		peers          []testProgress
	}
	type flatRaft struct {
		state     string
		nextIndex map[int]int
		log       *testLog
	}
	nested := &nestedRaft{outbox: make([]ApplyMsg, 2), pendingEntries: make([]testEntry, 3), status: 2, votedFor: &vote, log: &testLog{[]*testEntry{{7, 3, nil}}, 6}, peers: []testProgress{{8, 0}, {5, 4}}}
	nested.curTerm.Store(3)
	for want, raft := range map[string]any{
		"curTerm=3 status=Leader votedFor=1 len(log.entries)=1 (last entry: index 7, term 3) log.committed=6 peers[0].next=8 peers[0].match=0 peers[1].next=5 peers[1].match=4": nested,
		`state="follower" nextIndex[1]=2`: &flatRaft{state: "follower", nextIndex: map[int]int{1: 2}, log: nil},
		"":                                &struct{ era, sworn int }{},
	} {
		var got []string
		v := reflect.ValueOf(raft)
		for _, f := range findFields(v.Type().Elem(), 2) {
			if f.update(v) {
				l := f.describe(trace.Line{})
				got = append(got, l.Name+"="+l.Text)
			}
			if f.update(v) {
				t.Errorf("%s changes by itself", f.name)
			}
		}
		if text := strings.Join(got, " "); text != want {
			t.Errorf("got  %s\nwant %s", text, want)
		}
	}
}

// shown returns the fields of a Raft as lines show them.
func shown(raft any) string {
	var got []string
	v := reflect.ValueOf(raft)
	for _, f := range findFields(v.Type().Elem(), 0) {
		if f.update(v) {
			l := f.describe(trace.Line{})
			got = append(got, l.Name+"="+l.Text)
		}
	}
	return strings.Join(got, " ")
}

func TestOnlyTheRoleGetsARolesName(t *testing.T) {
	t.Cleanup(func() { roleConstants = nil; clear(roleFields) })
	roleConstants = []constant{{"Follower", "", 0}}
	check := func(raft any, want string) {
		t.Helper()
		if got := shown(raft); got != want {
			t.Errorf("%T: got %q, want %q", raft, got, want)
		}
	}
	check(&struct{ status, role int }{}, "role=Follower")
	check(&struct{ state any }{struct{}{}}, "state=struct")
	RoleField("kind")
	check(&struct{ status, kind int }{}, "")
	RoleField("status")
	check(&struct{ state, status int }{}, "status=Follower")
}

func TestACommandIsNotReadAsAnIndex(t *testing.T) {
	type entry struct {
		Command any
		Term    int
	}
	v := reflect.ValueOf(&struct{ log []entry }{[]entry{{5, 1}}})
	if f := findFields(v.Type().Elem(), 0)[0]; !f.update(v) || f.seen.index != -1 {
		t.Errorf("got %+v", f.seen)
	}
}
