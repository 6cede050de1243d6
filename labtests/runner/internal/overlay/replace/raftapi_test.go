package replace

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"pontoon.dev/labrun/internal/overlay/internal/testlab"
)

func TestAdapterHasTheMethodsAddedToRaftAPI(t *testing.T) {
	const index, missing = "() int { return rf.node().SnapshotIndex() }", `{ panic("Raft.`
	tree := testlab.Write(t, 2025, false)
	file := filepath.Join(tree.Src, "raftapi", "raftapi.go")
	original, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	testlab.Put(t, filepath.Join(tree.Src, "raftapi", "more.go"), `package raftapi
import (clock "time"; "6.5840/tester1")
type Status struct{}
type Inspector interface { Inspect(Status Status, d ...clock.Duration) (a, b *tester.Persister) }`)
	for _, c := range []struct {
		raft        Raft
		added, want string
	}{
		{added: "GetSnapshotIndex() int", want: "GetSnapshotIndex" + index},
		{added: "LastIncludedIndex() (index int)", want: "LastIncludedIndex" + index},
		{added: "GetLastSnapshotIndex() int", want: "GetLastSnapshotIndex" + index},
		{added: "IsLeader() bool", want: "IsLeader() bool { _, leads := rf.GetState()"},
		{added: "GetLastIndex() int", want: "GetLastIndex() int " + missing + "GetLastIndex was called, but Pontoon does not have this method, which raftapi/raftapi.go:"},
		{added: "SnapshotIndex() uint64", want: "SnapshotIndex() uint64 " + missing},
		{added: "Dump() [Size]int", want: "Dump() [pontoonraftapi.Size]int " + missing},
		{added: "Inspector", want: "Inspect(pontoonraftapi.Status, ...pontoonapi_clock.Duration) (*pontoonapi_tester.Persister, *pontoonapi_tester.Persister) " + missing},
		{added: "fmt.Stringer", want: "type Raft struct { pontoonraftapi.Raft"},
		{raft: Raft{peer: Etcd}, added: "SnapshotIndex() int", want: "but etcd-io/raft does not have"},
	} {
		testlab.Put(t, file, strings.Replace(string(original), "type Raft interface {", "type Raft interface {\n"+c.added, 1))
		text, err := c.raft.adapter(tree, nil)
		if err != nil || !strings.Contains(strings.Join(strings.Fields(text), " "), c.want) {
			t.Errorf("%s: %v, want %s in\n%s", c.added, err, c.want, text)
		}
	}
}

func TestAddedMethodWorksHoweverItsTypesAreSpelled(t *testing.T) {
	tree := testlab.Write(t, 2025, false)
	for added, want := range map[string]string{
		"CurrentTerm() Term":                            "CurrentTerm() int { term, _ :=",
		"CurrentTerm() term":                            "CurrentTerm() int { term, _ :=",
		"CurrentTerm() other.Term":                      "CurrentTerm() int { term, _ :=",
		"CurrentTerm() (t (int))":                       "CurrentTerm() int { term, _ :=",
		"CondInstallSnapshot(_, _ int, b []uint8) bool": "{ return rf.node().CondInstallSnapshot(",
		"SnapshotIndex() int":                           "node().SnapshotIndex()",
		"CurrentTerm() uint64":                          "CurrentTerm() uint64 { panic(",
	} {
		testlab.Put(t, filepath.Join(tree.Src, "raftapi", "raftapi.go"), "package raftapi\ntype Raft interface {"+added+"}")
		name, _, _ := strings.Cut(added, "(")
		text, err := Raft{}.adapter(tree, []wish{{name: name, called: true}})
		if err != nil || !strings.Contains(strings.Join(strings.Fields(text), " "), want) {
			t.Errorf("%s: %v, want %s", added, err, want)
		}
	}
}
