package replace

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"pontoon.dev/labrun/internal/fixture"
	"pontoon.dev/labrun/internal/labtree"
	"pontoon.dev/labrun/internal/overlay/internal/testlab"
)

// Public checkouts mix files of several years. Each combination is what its files
// declare, and the adapter has all that they use.
func TestEveryMixtureOfFiles(t *testing.T) {
	saves := map[int]string{2017: "SaveSnapshot", 2018: "SaveStateAndSnapshot", 2021: "SaveStateAndSnapshot", 2023: "Save"}
	for _, config := range []int{2017, 2018, 2020, 2021, 2022, 2023, 2024} {
		for persister, save := range saves {
			for n := range 4 {
				mix := fixture.Mix{Config: config, Persister: persister, Gob: n&1 != 0, Fields: n&2 != 0}
				t.Run(fmt.Sprintf("%+v", mix), func(t *testing.T) {
					t.Parallel()
					dir := t.TempDir()
					if err := fixture.WriteMix(testlab.Root(t), mix, dir); err != nil {
						t.Fatal(err)
					}
					tree := testlab.Find(t, dir)
					if tree.Save != save || tree.Gob != mix.Gob || tree.OldMessage != mix.Fields || tree.CondInstall != (config == 2021 || config == 2022) ||
						tree.LosesSnapshot != (config == 2021) || tree.Digit != map[bool]byte{false: '2', true: '3'}[config == 2024] {
						t.Errorf("got %+v", tree)
					}
					o := plan(t, tree)
					if bad := (&sorter{Files: o.Tested}).complaints(o.Tested.Kept, nil, regexp.MustCompile("")); len(bad) > 0 || len(o.Tested.Hidden) > 0 {
						t.Errorf("does not compile: %v; set aside: %v", bad, o.Tested.Hidden)
					}
					o = plan(t, testlab.Part(t, tree, "kv"))
					if bad := (&sorter{Files: o.Tested}).complaints(o.Tested.Kept, nil, regexp.MustCompile("")); len(bad) > 0 {
						t.Errorf("the service does not compile: %v", bad)
					}
				})
			}
		}
	}
}

// A kept service finds what it uses beyond the lab's interface, under its own names,
// or a sentence tells what it does not find, and where it is used.
func TestWishesOfAService(t *testing.T) {
	for _, c := range []struct {
		uses    string
		impl    string
		granted string // in the adapter
		missing string
	}{
		{uses: "_ = m.CommandTerm", granted: "CommandTerm int"},
		{uses: "_ = m.UseSnapshot", granted: "UseSnapshot bool"},
		{uses: "kv.rf.RaftStateSize()", granted: "RaftStateSize() int"},
		{uses: "kv.rf.GetStateSize()", granted: "GetStateSize() int"},
		{uses: "kv.rf.GetPersistLogSize()", granted: "GetPersistLogSize() int"},
		{uses: "kv.rf.GetCurrentTerm()", granted: "GetCurrentTerm() int"},
		{uses: "kv.rf.GetPersister().RaftStateSize()", granted: "GetPersister() *Persister"},
		{uses: "kv.rf.Killed()", granted: "Killed() bool"},
		{uses: "kv.rf.IsLeader()", granted: "IsLeader() bool"},
		{uses: "kv.rf.HasLogInCurrentTerm()", granted: "HasLogInCurrentTerm() bool"},
		{uses: "kv.rf.LeaderId()", granted: "LeaderId() int"},
		{uses: "kv.rf.CondInstallSnapshot(1, m.CommandIndex, nil)", granted: "CondInstallSnapshot("},
		{uses: "func(rf *raft.Raft) { rf.GetTerm() }(kv.rf)", granted: "GetTerm() int"},
		{uses: "type peer = raft.Raft; func(rf *peer) { rf.GetTerm() }(kv.rf)", granted: "GetTerm() int"},
		{uses: "type own struct{ *raft.Raft }; own{kv.rf}.GetTerm()", granted: "GetTerm() int"},
		{uses: "kv.rf.TakeSnapshot(1, nil)", missing: "Raft.TakeSnapshot (server.go:12)"},
		{uses: "_ = kv.rf.CurrentTerm", missing: "Raft.CurrentTerm (server.go:12)"}, // a field
		{uses: "_ = m.Role", missing: "ApplyMsg.Role (server.go:12)"},
		{uses: "kv.rf.Killed()", impl: Etcd, missing: "Raft.Killed (server.go:12), which etcd-io/raft does not have"},
	} {
		tree := testlab.Service(t, 2023, c.uses)
		raft, err := FindRaft(c.impl, tree)
		if err != nil {
			t.Fatal(err)
		}
		o, err := Plan(tree, raft, []string{"kvraft"}, false)
		switch {
		case c.missing != "":
			if err == nil || !strings.Contains(err.Error(), c.missing) || !strings.Contains(err.Error(), "leave out -keep") {
				t.Errorf("%s: got %v, want %q", c.uses, err, c.missing)
			}
		case err != nil:
			t.Errorf("%s: %v", c.uses, err)
		case !strings.Contains(strings.Join(strings.Fields(o.RaftFiles.Texts["raft.go"]), " "), c.granted):
			t.Errorf("%s: no %s in\n%s", c.uses, c.granted, o.RaftFiles.Texts["raft.go"])
		}
	}
}

// A service that looks at messages with a command only loses what a snapshot has.
func TestServicesThatIgnoreSnapshots(t *testing.T) {
	for uses, ignores := range map[string]bool{
		"if m.CommandValid { _ = m.Command }":                              true,
		"if !m.CommandValid { continue }; _, _ = m.Command, m.CommandTerm": true,
		"if m.CommandValid { _ = m.Command } else { _ = m.Snapshot }":      false,
		"if m.SnapshotValid { continue }":                                  false,
		"kv.hand(m)":                                                       false, // nobody knows
	} {
		o, err := Plan(testlab.Service(t, 2022, uses), Raft{}, []string{"kvraft"}, false)
		if err != nil {
			t.Fatal(err)
		}
		if got := strings.Contains(o.RaftFiles.Texts["raft.go"], `IgnoresSnapshots: "server.go:12"`); got != ignores {
			t.Errorf("%s: ignores snapshots: %v", uses, got)
		}
	}
}

// Since 2021 the delivery would hide a service that does not restore its state after a restart.
func TestSavedSnapshotIsDeliveredUnaskedUntil2020(t *testing.T) {
	for year, want := range map[int]string{2020: "SnapshotFirst:", 2021: "NeverReadsSnapshot:", 2024: "NeverReadsSnapshot:"} {
		o, err := Plan(testlab.Service(t, year, "if m.SnapshotValid { _ = m.Snapshot }"), Raft{}, []string{"kvraft"}, false)
		if err != nil {
			t.Fatal(err)
		}
		for _, option := range []string{"SnapshotFirst:", "NeverReadsSnapshot:"} {
			if isSet := strings.Contains(o.RaftFiles.Texts["raft.go"], option); isSet != (option == want) {
				t.Errorf("%d: the adapter sets %s %t", year, option, isSet)
			}
		}
	}
}

// A service may rely on the student's Raft, which can deliver the snapshot only if it reads it.
func TestSavedSnapshotIsDeliveredIfTheOwnRaftReadsIt(t *testing.T) {
	for declaration, wantDelivery := range map[string]bool{
		"func Make(persister *Persister) { persister.ReadSnapshot() }":   true,
		"func (rf *Raft) applier() { rf.persister.ReadSnapshot() }":      true,
		"func (s store) snapshot() { s.persister.ReadSnapshot() }":       true,
		"func (rf *Raft) readPersist() { rf.persister.ReadRaftState() }": false,
	} {
		tree := testlab.Service(t, 2024, "if m.SnapshotValid { _ = m.Snapshot }")
		testlab.Put(t, filepath.Join(tree.Raft, "raft.go"), "package raft\n\n"+declaration+"\n")
		testlab.Put(t, filepath.Join(tree.Raft, "size_test.go"), "package raft\n\nfunc size(p *Persister) int { return len(p.ReadSnapshot()) }\n")
		o, err := Plan(tree, Raft{}, []string{"kvraft"}, false)
		if err != nil {
			t.Fatal(err)
		}
		adapter := o.RaftFiles.Texts["raft.go"]
		if strings.Contains(adapter, "SnapshotFirst:") != wantDelivery || !strings.Contains(adapter, "NeverReadsSnapshot:") {
			t.Errorf("%s: the adapter is\n%s", declaration, adapter)
		}
	}
}

// The harness of shardkv measures the size of the snapshots in this way.
func TestHarnessDoesNotReadTheSnapshotForTheService(t *testing.T) {
	tree := testlab.Service(t, 2024, "if m.SnapshotValid { _ = m.Snapshot }")
	harness := filepath.Join(tree.Dir, "config.go")
	text, err := os.ReadFile(harness)
	if err != nil {
		t.Fatal(err)
	}
	testlab.Put(t, harness, string(text)+"\nfunc snapshotSize(p *raft.Persister) int { return len(p.ReadSnapshot()) }\n")
	o, err := Plan(tree, Raft{}, []string{"kvraft"}, false)
	if err != nil {
		t.Fatal(err)
	}
	if !strings.Contains(o.RaftFiles.Texts["raft.go"], "NeverReadsSnapshot:") {
		t.Error("the adapter does not warn")
	}
}

func TestServiceReadsItsSnapshotThroughItsOwnType(t *testing.T) {
	for _, declaration := range []string{"interface{ ReadSnapshot() []byte }", "struct{ *raft.Persister }"} {
		tree := testlab.Service(t, 2024, "if m.SnapshotValid { _ = m.Snapshot }; type disk "+declaration+"; var d disk; d.ReadSnapshot()")
		o, err := Plan(tree, Raft{}, []string{"kvraft"}, false)
		if err != nil {
			t.Fatal(err)
		}
		if strings.Contains(o.RaftFiles.Texts["raft.go"], "NeverReadsSnapshot:") {
			t.Errorf("%s: the adapter warns", declaration)
		}
	}
}

// Until 2020 everybody's Raft has names of its own for what is about snapshots.
func TestSnapshotsAsTheOwnRaftHasThem(t *testing.T) {
	for uses, granted := range map[string]string{
		"kv.rf.TakeSnapshot(1, nil)":       "TakeSnapshot(p0 int, p1 []byte) { rf.node().Snapshot(p0, p1) }",
		"kv.rf.Compact(nil, 1)":            "Compact(p0 []byte, p1 int) { rf.node().Snapshot(p1, p0) }",
		"if m.IsSnap { _ = m.Data }":       "IsSnap: m.SnapshotValid, Data: m.Snapshot,",
		"_, _ = m.LastIndex, m.LastTerm":   "LastIndex: m.CommandIndex + m.SnapshotIndex, LastTerm: m.CommandTerm + m.SnapshotTerm,",
		"_ = m.Command":                    "if m.SnapshotValid { m.Command = m.Snapshot }",
		"_ = m.Command; kv.ReadSnapshot()": "SnapshotFirst: true",
	} {
		tree := testlab.Service(t, 2020, uses)
		testlab.Put(t, filepath.Join(tree.Dir, "more.go"), "package kvraft\n\nfunc (kv *KVServer) ReadSnapshot() {}\n")
		testlab.Put(t, filepath.Join(tree.Raft, "raft.go"), `package raft

type ApplyMsg struct {
	CommandValid, IsSnap bool
	Data                 []byte
	LastIndex, LastTerm  int
}

func (rf *Raft) TakeSnapshot(index int, data []byte) {}
func (rf *Raft) Compact(data []byte, index int)      {}
`)
		o, err := Plan(tree, Raft{}, []string{"kvraft"}, false)
		if err != nil {
			t.Errorf("%s: %v", uses, err)
		} else if text := strings.Join(strings.Fields(o.RaftFiles.Texts["raft.go"]), " "); !strings.Contains(text, granted) {
			t.Errorf("%s: no %s in\n%s", uses, granted, text)
		}
	}
}

// The Raft of a checkout can stand in another with the same interface, whatever their
// years.
func TestRaftsFitByInterface(t *testing.T) {
	in := func(mix fixture.Mix) *labtree.Tree {
		dir := t.TempDir()
		if err := fixture.WriteMix(testlab.Root(t), mix, dir); err != nil {
			t.Fatal(err)
		}
		return testlab.Find(t, dir)
	}
	trees := []*labtree.Tree{in(fixture.Mix{Config: 2023, Persister: 2023}), in(fixture.Mix{Config: 2024, Persister: 2023}), in(fixture.Mix{Config: 2024, Persister: 2021})}
	var fits []bool
	for _, tree := range trees {
		fits = append(fits, sameAPI(tree, trees[1]) == nil)
	}
	if !slices.Equal(fits, []bool{true, true, false}) {
		t.Errorf("got %v", fits)
	}
	if err := sameAPI(trees[2], trees[1]); err == nil || !strings.Contains(err.Error(), "a persister with SaveStateAndSnapshot, but this tree's persister has Save:") {
		t.Errorf("got %v", err)
	}
}

// A package of the student's own may stand between the service and Raft.
func TestHelpersOfAKeptService(t *testing.T) {
	for _, year := range []int{2018, 2020, 2023} {
		tree := testlab.Service(t, year, "")
		helper := filepath.Join(tree.Src, "helper")
		if err := os.Mkdir(helper, 0o777); err != nil {
			t.Fatal(err)
		}
		testlab.Put(t, filepath.Join(helper, "raft.go"), "package help\n\nimport "+importOf(tree, "raft")+"\n\nfunc Term(rf *raft.Raft) int { return rf.GetTerm() + raft.Topic }\n")
		testlab.Put(t, filepath.Join(tree.Dir, "more.go"), "package "+tree.Package+"\n\nimport help "+importOf(tree, "helper")+"\n\nvar _ = help.Term\n")
		testlab.Put(t, filepath.Join(tree.Raft, "util.go"), "package raft\n\nconst Topic = 1\n")
		o := plan(t, tree, "kvraft")
		if !strings.Contains(o.RaftFiles.Texts["raft.go"], "GetTerm() int") || !strings.Contains(o.RaftFiles.Texts["pontoon_util.go"], "Topic") {
			t.Errorf("%d: the helper misses what it uses of Raft", year)
		}
	}
}
