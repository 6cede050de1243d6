package overlay

import (
	"context"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"pontoon.dev/labrun/internal/labtree"
)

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
		if got := allDeclared(t, part(t, lab(t, c.year, false), c.part)); got != c.want {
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
		tree := lab(t, year, false)
		wants := map[string]string{"shardkv1": "Clerk MakeClerk", "shardkv1/shardctrler": "MakeShardCtrler ShardCtrler register",
			"shardkv1/shardgrp": "Call Clerk KVServer MakeClerk StartServerShardGrp"}
		if tree.Processes() {
			wants["shardkv1/shardgrp"] = "Call Clerk KVServer MakeClerk NewServer StartServerShardGrp"
		}
		for dir := range wants {
			put(t, filepath.Join(tree.Src, dir, "lab_test.go"), "package "+strings.TrimSuffix(filepath.Base(dir), "1")+"\n\nimport \"testing\"\n\nfunc TestX5A(t *testing.T) {}\n")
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
	old, new := lab(t, 2018, false), lab(t, 2025, false)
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

// The key/value lab's package and the Raft below it are replaced together, or
// with keep the Raft alone.
func TestPlanOfTheKeyValueLab(t *testing.T) {
	for _, year := range []int{2017, 2020, 2024} {
		tree := part(t, lab(t, year, true), "kv")
		put(t, filepath.Join(tree.Dir, "own.go"), "package "+tree.Package+"\n\ntype own struct{ Clerk }\n")
		for _, keep := range []bool{false, true} {
			var options Options
			if keep {
				options.Keep = []string{"kvraft"}
			}
			o := planWith(t, tree, options)
			if err := o.Write(); err != nil {
				t.Fatal(err)
			}
			kept, hidden := []string{"config.go", "test_test.go"}, []string{"client.go", "common.go", "own.go"}
			if keep {
				kept, hidden = []string{"client.go", "common.go", "config.go", "own.go", "server.go", "test_test.go"}, nil
			}
			if !slices.Equal(o.Kept, kept) || !slices.Equal(o.Hidden, hidden) {
				t.Errorf("%d, keep %v: kept %v, hidden %v", year, keep, o.Kept, o.Hidden)
			}
			if text := o.Describe(); !strings.Contains(text, "raft.go and util.go") || strings.Contains(text, "server.go") == keep || strings.Contains(text, "\n") {
				t.Errorf("%d, keep %v: %s", year, keep, text)
			}
			goPath, env, flags := goList(t, o)
			if pkg, err := o.Verify(context.Background(), goPath, env, flags); err != nil || !strings.HasSuffix(pkg, "kvraft") {
				t.Errorf("%d, keep %v: %q, %v", year, keep, pkg, err)
			}
		}
	}
}

// The harness's files of the packages since 2025 are known by what they need.
func TestPlanOf2025(t *testing.T) {
	for _, year := range []int{2025, 2026} {
		t.Run(fmt.Sprint(year), func(t *testing.T) { testPlanOf2025(t, year) })
	}
}

func testPlanOf2025(t *testing.T, year int) {
	for name, c := range map[string]struct{ kept, hidden, replaced []string }{
		"rsm": {[]string{"outside.go", "rsm_test.go", "server.go", "test.go"}, []string{"inside.go", "twice.go"}, []string{"rsm.go"}},
		"kv":  {[]string{"kvraft_test.go", "outside.go", "test.go"}, []string{"inside.go", "twice.go"}, []string{"client.go", "server.go"}},
	} {
		tree := part(t, lab(t, year, true), name)
		mine := map[string]string{"rsm": "RSM", "kvraft": "KVServer"}[tree.Package]
		head := "package " + tree.Package + "\n\n"
		put(t, filepath.Join(tree.Dir, "inside.go"), head+"func applied(x *"+mine+") int { return x.lastApplied }\n")
		put(t, filepath.Join(tree.Dir, "outside.go"), head+"type outside struct{ test *Test }\n")
		put(t, filepath.Join(tree.Dir, "twice.go"), head+"type "+mine+" struct{}\n")
		if tree.Processes() {
			c.kept = slices.Sorted(slices.Values(append(c.kept, "proxy.go")))
		}
		o := plan(t, tree)
		if !slices.Equal(o.Kept, c.kept) || !slices.Equal(o.Hidden, c.hidden) || !slices.Equal(o.Replaced(), c.replaced) || len(o.Broken) != 2 {
			t.Errorf("%s: kept %v, hidden %v, replaced %v, reasons %q", name, o.Kept, o.Hidden, o.Replaced(), o.Broken)
		}
		if err := o.Write(); err != nil {
			t.Fatal(err)
		}
		goPath, env, flags := goList(t, o)
		if pkg, err := o.Verify(context.Background(), goPath, env, flags); err != nil || pkg != "6.5840/kvraft1"+strings.TrimSuffix("/"+name, "/kv") {
			t.Errorf("%s: %q, %v", name, pkg, err)
		}
	}
}

// What is below a kept package is Pontoon's, package by package.
func TestPlanOfKeptPackages(t *testing.T) {
	tree := part(t, lab(t, 2025, false), "kvraft")
	for keep, want := range map[string]string{
		"":           "Pontoon replaces client.go and server.go of package kvraft, raft.go and util.go of package raft",
		"kvraft":     "Pontoon replaces rsm.go of package rsm, raft.go and util.go of package raft, package kvraft is the checkout's own",
		"kvraft rsm": "Pontoon replaces raft.go and util.go of package raft, package kvraft is the checkout's own, package rsm is the checkout's own",
	} {
		o := planWith(t, tree, Options{Keep: strings.Fields(keep)})
		if got := o.Describe(); got != want {
			t.Errorf("%s: %s, want %s", keep, got, want)
		}
		if err := o.Write(); err != nil {
			t.Fatal(err)
		}
		goPath, env, flags := goList(t, o)
		if _, err := o.Verify(context.Background(), goPath, env, flags); err != nil {
			t.Errorf("%s: %v", keep, err)
		}
	}
	if _, err := New(tree, Options{Keep: []string{"shardkv"}}); err == nil || !strings.Contains(err.Error(), "package kvraft, whose tests these are, does not use it") {
		t.Errorf("got %v", err)
	}
}
