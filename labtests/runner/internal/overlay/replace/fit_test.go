package replace

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/fstest"

	"pontoon.dev/labrun/internal/labtree"
	"pontoon.dev/labrun/internal/overlay/internal/testlab"
)

// withDeclarations adds the usual declarations to a tree that has no files.
func withDeclarations(t *testing.T, tree labtree.Tree) *labtree.Tree {
	usual := testlab.Find(t, testlab.Root(t)+"/labtests/src/raft")
	tree.Make, tree.Message, tree.Persister, tree.Save = usual.Make, usual.Message, usual.Persister, usual.Save
	tree.RaftAPI = tree.Year >= 2025
	return &tree
}

// smallLab is a lab with one test, the given declarations beside it, and the student's in own.
func smallLab(t *testing.T, test, harness, own string) *labtree.Tree {
	t.Helper()
	const head = "package raft\nimport \"lab/labrpc\"\n"
	dir := t.TempDir()
	err := os.CopyFS(dir, fstest.MapFS{
		"labrpc/net.go": {Data: []byte("package labrpc\n")},
		"raft/mine.go":  {Data: []byte(head + "type Raft struct{}\n" + own)},
		"raft/lab_test.go": {Data: []byte(head + "import \"testing\"\n" +
			"func TestInitialElection2A(t *testing.T) { labrpc.MakeNetwork(); " + test + " }\n" + harness)},
	})
	if err != nil {
		t.Fatal(err)
	}
	return testlab.Find(t, dir)
}

func TestAdapterFitsTheHarness(t *testing.T) {
	const start = "rf := Make(nil, 0, nil); "
	for _, c := range []struct{ test, harness, own, want string }{
		{test: start + "rf.Kill()", want: "Persister: &pontoonDisk{}"},
		{test: start + "_ = ApplyMsg{}.SnapshotValid", want: "SnapshotFirst: true"},
		{test: start + "_ = rf.IsLeader() && ApplyMsg{}.Term > 0", want: "IsLeader() bool"},
		{test: start + "_, _, _ = rf.GetState()", own: "func (rf *Raft) GetState() (int, int, bool) { return rf.getMe(), 0, true }", want: "int(rf.me), int(term)"},
		{test: start + "var n uint64; n, _ = rf.GetState()", own: "func (rf *Raft) GetState() (uint64, bool)", want: "uint64(term)"},
		{test: start + "var n int; n, _ = rf.GetState()", own: "func (rf *Raft) GetState() (uint64, bool)", want: "GetState() (int, bool)"},
		{test: start, harness: "type ApplyMsg struct { Index int64; Command any }; func DPrintf() {}", want: "Index: int64("},
		{
			test: `Make(0, make(chan Entry), nil, "name")`, own: "func Make(id int32, out chan<- Entry, ends []*labrpc.ClientEnd, name string) *Raft",
			want: "Make(me int32, applyCh chan Entry, peers []*pontoonlabrpc.ClientEnd, _ interface{})",
		},
		{
			test: "Make(nil, 0, &Persister{}, nil)", want: "{ persister.Save(state) }",
			harness: "type Persister struct{}; func (*Persister) ReadRaftState() []byte { return nil }; func (*Persister) Save([]byte) {}",
		},
	} {
		f := &sorter{Files: plan(t, smallLab(t, c.test, c.harness, c.own)).Tested}
		if why := f.misfit([]string{"lab_test.go", "raft.go", "util.go"}, anyError); why != "" {
			t.Errorf("%s: %s", c.test, why)
		}
		if !strings.Contains(strings.Join(strings.Fields(f.Texts["raft.go"]), " "), c.want) {
			t.Errorf("%s: no %s in\n%s", c.test, c.want, f.Texts["raft.go"])
		}
	}
}

func TestRefusalNamesWhatPontoonLacks(t *testing.T) {
	const own = "type Peer struct{}; func NewPeer() *Peer { return nil }; func (rf *Raft) GetState() (term, leader int, leads bool)"
	for test, want := range map[string]string{
		"Make(nil, 0, nil).AddServer(3)":                   "uses Raft.AddServer (lab_test.go:4), which Pontoon does not have: remove that use",
		"Make(nil, 0, nil); _ = ApplyMsg{}.Hash":           "uses ApplyMsg.Hash",
		"rf := Make(nil, 0, nil); rf.Start(1, 2)":          "too many arguments in call to rf.Start",
		"rf := Make(nil, 0, nil); _, _, _ = rf.GetState()": "rf.GetState returns 2 values",
		"NewPeer()": "without calling Make",
	} {
		if _, err := Plan(smallLab(t, test, "", own), Raft{}, nil, false); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %s", test, err, want)
		}
	}
}

func TestFurtherTestFilesBorrowOrNameTheirTests(t *testing.T) {
	tree := smallLab(t, "Make(nil, 0, nil)", "", "func note() {}")
	const head = "package raft\nimport \"testing\"\n"
	testlab.Put(t, tree.Raft+"/b_test.go", head+"func TestAgree2B(t *testing.T) { note() }")
	testlab.Put(t, tree.Raft+"/c_test.go", head+"func TestLog2B(t *testing.T) { note(); _ = Raft{}.log }")
	f := plan(t, tree).Tested
	if !slices.Contains(f.Kept, "b_test.go") || len(f.Broken) != 1 || !strings.HasSuffix(f.Broken[0], "do not run: TestLog2B") {
		t.Errorf("kept %v; %q", f.Kept, f.Broken)
	}
}

func TestCheckoutsOwnPrinterComesFirst(t *testing.T) {
	const usual, logged = "func DPrintf(format string, a ...any) {}", "var out *Raft; func DPrintf(format string, a ...any) { _ = *out }"
	for _, c := range []struct {
		call, own  string
		isBorrowed bool
	}{
		{`DPrintf(2, "x")`, "func DPrintf(level int, format string) {}", true},
		{`DPrintf(2, "x")`, "var verbosity int; func DPrintf(level int, format string) { _ = verbosity }", true},
		{`_, _ = DPrintf("x")`, "func DPrintf(format string) (int, error) { return 0, nil }", true},
		{`_ = Debug > 0`, "const Debug = 0", true},
		{`DPrintf("x")`, usual, true},
		{`DPrintf("x")`, logged, false}, // only the replaced Make may set its variable
		{`DPrintf("x")`, "func DPrintf(format string) { halfWritten() }", false},
		{`DPrintf("x")`, "func DPrintf(format string) { _ = Raft{}.log }", false},
		{`DPrintf("x")`, "var out = map[int]*Raft{}; func DPrintf(format string) { _ = *out[0] }", false},
		{`DPrintf("x")`, "", false},
	} {
		f := &sorter{Files: plan(t, smallLab(t, "Make(nil, 0, nil); "+c.call, "", c.own)).Tested}
		if why := f.misfit([]string{"lab_test.go"}, anyError); why != "" || slices.Contains(f.Added, "pontoon_mine.go") != c.isBorrowed {
			t.Errorf("%s with %s: added %v; %s", c.call, c.own, f.Added, why)
		}
	}
}

func TestTestThatIsLeftOutDoesNotChooseThePrinter(t *testing.T) {
	tree := smallLab(t, `Make(nil, 0, nil); DPrintf("x")`, "", "var out *Raft; func DPrintf(format string, a ...any) { _ = *out }")
	const whiteBox = "package raft\nimport \"testing\"\nfunc TestMine(t *testing.T) { _ = Raft{}.currentTerm }\n"
	if err := os.WriteFile(filepath.Join(tree.Raft, "my_test.go"), []byte(whiteBox), 0o644); err != nil {
		t.Fatal(err)
	}
	if added := plan(t, tree).Tested.Added; slices.Contains(added, "pontoon_mine.go") {
		t.Errorf("the printer that depends on the replaced Make was borrowed: %v", added)
	}
}
