package replace

import (
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"pontoon.dev/labrun/internal/labtree"
	"pontoon.dev/labrun/internal/overlay/internal/testlab"
	"pontoon.dev/labrun/internal/overlay/rewrite"
)

func plan(t *testing.T, tree *labtree.Tree, keep ...string) *rewrite.Plan {
	t.Helper()
	o, err := Plan(tree, Raft{}, keep, false)
	if err != nil {
		t.Fatal(err)
	}
	return o
}

func TestPlanOfStudentTree(t *testing.T) {
	o := plan(t, testlab.Write(t, 2023, true))
	if want := []string{"config.go", "outside_test.go", "persister.go", "test_test.go"}; !slices.Equal(o.Tested.Kept, want) {
		t.Errorf("kept %v, want %v", o.Tested.Kept, want)
	}
	if want := []string{"inside_test.go", "logstore.go"}; !slices.Equal(o.Tested.Hidden, want) {
		t.Errorf("hidden %v, want %v", o.Tested.Hidden, want)
	}
	if want := []string{"raft.go", "util.go"}; !slices.Equal(o.Tested.Replaced(), want) {
		t.Errorf("replaced %v, want %v", o.Tested.Replaced(), want)
	}
	if len(o.Tested.Broken) != 1 || !strings.Contains(o.Tested.Broken[0], "inside_test.go is left out") || !strings.Contains(o.Tested.Broken[0], "role undefined") {
		t.Errorf("reasons %q", o.Tested.Broken)
	}
	for _, test := range o.Tree.Tests {
		if test.Name == "TestInside2A" {
			t.Error("a hidden test is still offered")
		}
	}
}

// No test of the embedded lab may get lost by being taken for a student's.
func TestPlanOfEmbeddedTrees(t *testing.T) {
	for _, name := range []string{"src/raft", "src/raft1"} {
		tree := testlab.Find(t, filepath.Join(testlab.Root(t), "labtests", name))
		for _, pkg := range append(tree.Packages(), "all") {
			of := testlab.Part(t, tree, pkg)
			o := plan(t, of)
			// go itself leaves out the files with the tag selftest.
			isBuilt := func(file string) bool { return rewrite.IsBuilt(of.Dir, file) }
			if slices.ContainsFunc(o.Tested.Hidden, isBuilt) && of.OfRaft() || len(o.Tested.Broken) > 0 {
				t.Errorf("%s, package %s: hidden %v: %v", name, pkg, o.Tested.Hidden, o.Tested.Broken)
			}
		}
	}
}

// The Test of 2025 has what a Config of another package lends it.
func TestPlanOfTestFilesThatUseTheTester(t *testing.T) {
	for text, keep := range map[string]bool{
		"func cut(ts *Test) { ts.DisconnectAll(ts.checkOneLeader()) }": true,
		"func count(ts *Test) int { return len(ts.srvs) }":             true,
		"func term(rf *Raft) int { return rf.currentTerm }":            false,
		"func term(rs *rfsrv) int { return rs.raft.currentTerm }":      true, // of another package too
		"func state(rs *rfsrv) int { return rs.state }":                false,
	} {
		tree := testlab.Write(t, 2025, false)
		testlab.Put(t, filepath.Join(tree.Raft, "zz_test.go"), "package raft\n\n"+text+"\n")
		if o := plan(t, tree); slices.Contains(o.Tested.Kept, "zz_test.go") != keep {
			t.Errorf("%s: kept %v; %v", text, !keep, o.Tested.Broken)
		}
	}
}

func TestPlanOfTestFiles(t *testing.T) {
	for name, c := range map[string]struct {
		text string
		keep bool
	}{
		"helper of nothing":   {"package raft\n\nfunc helper() {}\n", true},
		"version in a path":   {"package raft\n\nimport \"math/rand/v2\"\n\nvar _ = rand.IntN(2)\n", true},
		"use of the harness":  {"package raft\n\nfunc count(cfg *config) int { return len(cfg.rafts) }\n", true},
		"use of the messages": {"package raft\n\nvar _ = ApplyMsg{SnapshotTerm: 1}.CommandValid\n", true},
		"another system":      {"//go:build plan9\n\npackage raft\n\nvar _ = undefined\n", false},
		"undefined name":      {"package raft\n\nvar _ = Follower\n", false},
		"field of a Raft":     {"package raft\n\nfunc terms(rf *Raft) int { return rf.currentTerm }\n", false},
		"external package":    {"package raft_test\n", false},
		"no Go":               {"package raft\n\nfunc {", false},
		"declared twice":      {"package raft\n\nfunc MakePersister() {}\n", false},
	} {
		t.Run(name, func(t *testing.T) {
			tree := testlab.Write(t, 2024, false)
			testlab.Put(t, filepath.Join(tree.Raft, "zz_test.go"), c.text)
			if o := plan(t, tree); slices.Contains(o.Tested.Kept, "zz_test.go") != c.keep {
				t.Errorf("kept: %v, want %v; %v", !c.keep, c.keep, o.Tested.Broken)
			}
		})
	}
}

// A good file that needs a broken one is broken too.
func TestPlanFollowsUses(t *testing.T) {
	tree := testlab.Write(t, 2024, false)
	testlab.Put(t, filepath.Join(tree.Raft, "a_test.go"), "package raft\n\nvar _ = inner\n")
	testlab.Put(t, filepath.Join(tree.Raft, "b_test.go"), "package raft\n\nvar inner = Follower\n")
	if o := plan(t, tree); !slices.Equal(o.Tested.Hidden, []string{"a_test.go", "b_test.go"}) {
		t.Errorf("hidden %v", o.Tested.Hidden)
	}
}
