package replace

import (
	"go/ast"
	"go/parser"
	"go/token"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"pontoon.dev/labrun/internal/labtree"
	"pontoon.dev/labrun/internal/overlay/internal/testlab"
)

// Names that some year's harness or tests declare in package raft.
var harnessNames = strings.Fields(`Debug DPrintf RaftElectionTimeout internalChurn
	Persister MakePersister config make_config ncpu_once randstring makeSeed clone
	SnapShotInterval snapcommon MAXLOGSIZE
	Test makeTest rfsrv newRfsrv useRaftStateMachine
	Itester IraftServer raftServer newRaftServer NewRfsrv Rfproxy newRfproxy TesterProxy newTesterProxy
	StartArgs StartReply GetStateArgs GetStateReply CheckLogsArgs CheckLogsReply IngestLogArgs IngestLogReply
	ApplyErrArgs ApplyErrReply`)

// declared returns what a file declares outside of functions, and its methods.
func declared(t *testing.T, text string) (names []string, methods []string) {
	t.Helper()
	file, err := parser.ParseFile(token.NewFileSet(), "raft.go", text, 0)
	if err != nil {
		t.Fatal(err)
	}
	for _, decl := range file.Decls {
		switch decl := decl.(type) {
		case *ast.FuncDecl:
			if decl.Recv != nil {
				methods = append(methods, decl.Name.Name)
			} else {
				names = append(names, decl.Name.Name)
			}
		case *ast.GenDecl:
			for _, spec := range decl.Specs {
				switch spec := spec.(type) {
				case *ast.TypeSpec:
					names = append(names, spec.Name.Name)
				case *ast.ValueSpec:
					for _, name := range spec.Names {
						names = append(names, name.Name)
					}
				}
			}
		}
	}
	return names, methods
}

func TestAdapterDeclaresNothingOfTheHarness(t *testing.T) {
	for _, tree := range []labtree.Tree{
		{Year: 2017, Gob: true, OldMessage: true}, {Year: 2018}, {Year: 2020, Import: ".."}, {Year: 2022, Import: "6.824", CondInstall: true},
		{Year: 2024, Import: "6.5840"}, {Year: 2025, Import: "6.5840"}, {Year: 2026, Import: "6.5840"},
	} {
		text, err := Raft{}.adapter(withDeclarations(t, tree), nil)
		if err != nil {
			t.Fatal(err)
		}
		// The language level of a file is its first build constraint's.
		if !strings.HasPrefix(text, "//go:build go1.18\n\n") {
			t.Errorf("%d: the adapter begins with %.40q", tree.Year, text)
		}
		names, methods := declared(t, text)
		for _, name := range names {
			if slices.Contains(harnessNames, name) {
				t.Errorf("%d: the adapter declares %s", tree.Year, name)
			}
		}
		want := []string{"ApplyMsg", "Raft", "Make"}
		if tree.Year >= 2025 {
			want = want[1:] // the message is raftapi's
		}
		if !slices.Equal(names, want) {
			t.Errorf("%d: the adapter declares %v, want %v", tree.Year, names, want)
		}
		for method, want := range map[string]bool{
			"Snapshot": true, "Kill": true, "CondInstallSnapshot": tree.CondInstall, "PersistBytes": tree.Year >= 2025,
		} {
			if slices.Contains(methods, method) != want {
				t.Errorf("%d: %s declared: %v, want %v", tree.Year, method, !want, want)
			}
		}
		if strings.Contains(text, "OneProcess") != (tree.Year < 2026) || strings.Contains(text, "close(applyCh)") != (tree.Year >= 2025) {
			t.Errorf("%d: wrong options in\n%s", tree.Year, text)
		}
	}
}

// All other names of these packages are the harness's to take, even one like check.
func TestServicesDeclareWhatTheHarnessNeeds(t *testing.T) {
	for _, c := range []struct {
		year       int
		part, want string
	}{
		{2017, "kvraft", "Clerk MakeClerk RaftKV StartKVServer"},
		{2024, "kvraft", "Clerk KVServer MakeClerk StartKVServer"},
		{2025, "kvraft", "Clerk KVServer MakeClerk StartKVServer"},
		{2026, "kvraft", "Clerk KVServer MakeClerk NewServer StartKVServer"},
		{2025, "rsm", "MakeRSM Op RSM StateMachine"},
		{2017, "shardctrler", "Clerk Config MakeClerk NShards ShardMaster StartServer"},
		{2024, "shardctrler", "Clerk Config MakeClerk NShards ShardCtrler StartServer"},
		{2024, "shardkv", "Clerk MakeClerk ShardKV StartServer key2shard"},
	} {
		if got := allDeclared(t, testlab.Part(t, testlab.Write(t, c.year, false), c.part)); got != c.want {
			t.Errorf("%d, package %s: declared are %s, want %s", c.year, c.part, got, c.want)
		}
	}
}

// allDeclared are the names that Pontoon's files declare in the package to test.
func allDeclared(t *testing.T, tree *labtree.Tree) string {
	t.Helper()
	texts, err := standIns(tree, nil)
	if err != nil {
		t.Fatal(err)
	}
	var all []string
	for _, text := range texts {
		names, _ := declared(t, text)
		all = append(all, names...)
	}
	slices.Sort(all)
	return strings.Join(all, " ")
}

func TestShardedServiceDeclaresWhatTheHarnessNeeds(t *testing.T) {
	for _, year := range []int{2025, 2026} {
		tree := testlab.Write(t, year, false)
		wants := map[string]string{"shardkv1": "Clerk MakeClerk", "shardkv1/shardctrler": "MakeShardCtrler ShardCtrler register",
			"shardkv1/shardgrp": "Call Clerk KVServer MakeClerk StartServerShardGrp"}
		if tree.Processes() {
			wants["shardkv1/shardgrp"] = "Call Clerk KVServer MakeClerk NewServer StartServerShardGrp"
		}
		for dir := range wants {
			testlab.Put(t, filepath.Join(tree.Src, dir, "lab_test.go"), "package "+strings.TrimSuffix(filepath.Base(dir), "1")+"\n\nimport \"testing\"\n\nfunc TestX5A(t *testing.T) {}\n")
		}
		for dir, want := range wants {
			at, err := tree.Imported(tree.Import + "/" + dir)
			if err != nil {
				t.Fatal(err)
			}
			if got := allDeclared(t, at); got != want {
				t.Errorf("%d, %s: declared are %s, want %s", year, dir, got, want)
			}
		}
	}
}

// A template names a package as the table does, whatever the year calls it.
func TestImportsInTemplates(t *testing.T) {
	old, new := testlab.Write(t, 2018, false), testlab.Write(t, 2025, false)
	for _, c := range []struct {
		tree       *labtree.Tree
		name, want string
	}{
		{old, "raft", `"raft"`}, {old, "shardctrler", `shardctrler "shardmaster"`},
		{new, "raft1", `raft "6.5840/raft1"`}, {new, "kvsrv1/rpc", `"6.5840/kvsrv1/rpc"`}, {new, "rsm", `"6.5840/kvraft1/rsm"`},
	} {
		if got := (site{c.tree, nil}).Import(c.name); got != c.want {
			t.Errorf("%d, %s: got %s, want %s", c.tree.Year, c.name, got, c.want)
		}
	}
}
