package overlay

import (
	"context"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"pontoon.dev/labrun/internal/overlay/internal/testlab"
)

// The key/value lab's package and the Raft below it are replaced together, or
// with keep the Raft alone.
func TestPlanOfTheKeyValueLab(t *testing.T) {
	t.Parallel()
	for _, year := range []int{2017, 2020, 2024} {
		tree := testlab.Part(t, testlab.Write(t, year, true), "kv")
		testlab.Put(t, filepath.Join(tree.Dir, "own.go"), "package "+tree.Package+"\n\ntype own struct{ Clerk }\n")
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
			if !slices.Equal(o.plan.Tested.Kept, kept) || !slices.Equal(o.plan.Tested.Hidden, hidden) {
				t.Errorf("%d, keep %v: kept %v, hidden %v", year, keep, o.plan.Tested.Kept, o.plan.Tested.Hidden)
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
	t.Parallel()
	for _, year := range []int{2025, 2026} {
		t.Run(fmt.Sprint(year), func(t *testing.T) { testPlanOf2025(t, year) })
	}
}

func testPlanOf2025(t *testing.T, year int) {
	for name, c := range map[string]struct{ kept, hidden, replaced []string }{
		"rsm": {[]string{"outside.go", "rsm_test.go", "server.go", "test.go"}, []string{"inside.go", "twice.go"}, []string{"rsm.go"}},
		"kv":  {[]string{"kvraft_test.go", "outside.go", "test.go"}, []string{"inside.go", "twice.go"}, []string{"client.go", "server.go"}},
	} {
		tree := testlab.Part(t, testlab.Write(t, year, true), name)
		mine := map[string]string{"rsm": "RSM", "kvraft": "KVServer"}[tree.Package]
		head := "package " + tree.Package + "\n\n"
		testlab.Put(t, filepath.Join(tree.Dir, "inside.go"), head+"func applied(x *"+mine+") int { return x.lastApplied }\n")
		testlab.Put(t, filepath.Join(tree.Dir, "outside.go"), head+"type outside struct{ test *Test }\n")
		testlab.Put(t, filepath.Join(tree.Dir, "twice.go"), head+"type "+mine+" struct{}\n")
		if tree.Processes() {
			c.kept = slices.Sorted(slices.Values(append(c.kept, "proxy.go")))
		}
		o := plan(t, tree)
		if !slices.Equal(o.plan.Tested.Kept, c.kept) || !slices.Equal(o.plan.Tested.Hidden, c.hidden) || !slices.Equal(o.plan.Tested.Replaced(), c.replaced) || len(o.Broken) != 2 {
			t.Errorf("%s: kept %v, hidden %v, replaced %v, reasons %q", name, o.plan.Tested.Kept, o.plan.Tested.Hidden, o.plan.Tested.Replaced(), o.Broken)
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
	t.Parallel()
	tree := testlab.Part(t, testlab.Write(t, 2025, false), "kvraft")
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
	const unknown = "-keep shardvk: this checkout has no such package above Raft: it has "
	if _, err := New(tree, Options{Keep: []string{"shardvk"}}); err == nil || !strings.HasPrefix(err.Error(), unknown) || !strings.Contains(err.Error(), "shardkv") {
		t.Errorf("got %v", err)
	}
}
