package bench

import (
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"pontoon.dev/labrun/benchreport"
	"pontoon.dev/labrun/internal/labtree"
)

const root = "../../../../.."

func TestOptions(t *testing.T) {
	o, err := full.parse(nil)
	if err != nil || o.repeats != 3 || o.limit != 20*time.Second || !reflect.DeepEqual(o.impls, []string{pontoon, etcd, hashi}) {
		t.Errorf("defaults: %+v, %v", o, err)
	}
	o, err = full.parse([]string{"-quick", "-impl", "own, ../lab,"})
	if err != nil || o.repeats != 1 || o.limit != 5*time.Second || !reflect.DeepEqual(o.impls, []string{own, "../lab"}) {
		t.Errorf("-quick with two implementations: %+v, %v", o, err)
	}
	for _, args := range [][]string{{"pontoon"}, {"-repeats", "-1"}, {"-limit", "-1s"}, {"-impl", ","}, {"-impl", "own,own"}, {"-flag"}} {
		if _, err := full.parse(args); err == nil {
			t.Errorf("%q is accepted", args)
		}
	}
}

func embeddedTree(t *testing.T) *labtree.Tree {
	t.Helper()
	tree, err := labtree.Find(filepath.Join(root, "labtests", "src", "raft"))
	if err != nil {
		t.Fatal(err)
	}
	return tree
}

// names chooses rows and returns their names.
func names(t *testing.T, pattern string, quick bool) []string {
	t.Helper()
	chosen, err := choose(append(slices.Clone(sections), testSection(embeddedTree(t))), pattern, quick)
	if err != nil {
		t.Fatal(err)
	}
	var all []string
	for _, s := range chosen {
		for _, r := range s.rows {
			all = append(all, r.name())
		}
	}
	return all
}

func TestRows(t *testing.T) {
	seen := map[string]bool{}
	for _, name := range names(t, ".", false) {
		if seen[name] {
			t.Errorf("two rows are called %s", name)
		}
		seen[name] = true
	}
	if quick := names(t, "", true); len(quick) > len(seen)/2 || !slices.Contains(quick, "test/BasicAgree") {
		t.Errorf("-quick has the rows %q", quick)
	}
	// All tests of the course, and none of Pontoon's own.
	if tests := names(t, "^test/", false); len(tests) != 28 || strings.Contains(strings.Join(tests, " "), "Hard") {
		t.Errorf("%d tests, want 28: %q", len(tests), tests)
	}
	for pattern, want := range map[string][]string{
		"^pipe/3x20000x16": {"pipe/3x20000x16", "pipe/3x20000x16/snap500"},
		"^(kv|idle|conc)":  {"conc50/3x5000x16", "idle/3", "kv/3x1000", "kv/3x1000/state1000"},
		"test/Figure8$":    {"test/Figure8"},
	} {
		if got := names(t, pattern, false); !reflect.DeepEqual(got, want) {
			t.Errorf("-only %s: %q, want %q", pattern, got, want)
		}
	}
	ordinary := strings.Join(names(t, "", false), " ")
	if !strings.Contains(ordinary, "test/Backup") || strings.Contains(ordinary, "test/Figure8") || strings.Contains(ordinary, "traced") {
		t.Errorf("without -only the rows are %s", ordinary)
	}
	for _, pattern := range []string{"nothing", "("} {
		if _, err := choose(sections, pattern, false); err == nil {
			t.Errorf("-only %q is accepted", pattern)
		}
	}
}

// The two programs print their figures in the same form.
func TestParse(t *testing.T) {
	for output, want := range map[string]benchreport.Run{
		"":           {},
		"{\nnull\n7": {},
		"a warning\n\n" + `{"ops_per_s":3.5,"timed_out":true}` + "\nPASS\n": {Values: map[string]float64{"ops_per_s": 3.5}, TimedOut: true},
		`{"prefixes":{"10":{"p50_ms":2}}}`:                                  {Values: map[string]float64{}, Prefixes: map[int]map[string]float64{10: {"p50_ms": 2}}},
		`{"ops":20,"timed_out":false}`:                                      {Values: map[string]float64{"ops": 20}},
		`{"ops":1,"faults":["a b", "c"]}`:                                   {Values: map[string]float64{"ops": 1}, Failure: "a b; c"},
	} {
		if run, found := parse([]byte(output)); !reflect.DeepEqual(run, want) || found != (want.Values != nil) {
			t.Errorf("parse(%q) = %+v, %v, want %+v", output, run, found, want)
		}
	}
}

// What a lab test says of itself, in every year's form, and what one says that
// fails.
func TestRunOfALabTest(t *testing.T) {
	file := filepath.Join(t.TempDir(), "lab.test")
	b := &builder{work: t.TempDir()}
	impl := &implementation{tree: new(labtree.Tree), programs: map[program]string{labProgram: file}, tests: map[string]string{"X": "TestX2B"}}
	for _, c := range []struct {
		script string
		want   map[string]float64
		failed string
	}{
		{script: `echo '  ... Passed --   3.1  3   58   15422    0'`, want: map[string]float64{"seconds": 3.1, "rpcs": 58, "bytes": 15422}},
		{script: `echo '  ... Passed --   3.0  3   60    0'`, want: map[string]float64{"seconds": 3, "rpcs": 60}}, // 2018
		{script: `echo '  ... Passed --  time  1.5s #peers 3 #RPCs    38 #Ops    0'`, want: map[string]float64{"seconds": 1.5, "rpcs": 38}},
		{script: `echo '  ... Passed'`, want: map[string]float64{"seconds": 0}}, // 2017
		{script: `echo '--- FAIL: TestX2B (1s)'; echo '    config.go:12: one(5) failed to reach agreement'; exit 1`, failed: "config.go:12: one(5) failed to reach agreement"},
		{script: `echo '--- FAIL: TestX2B (1s)'; echo 'panic: index out of range [recovered]'; echo; echo 'goroutine 7 [running]:'; exit 2`, failed: "panic: index out of range"},
		{script: `echo it is broken; exit 3`, failed: "exit status 3: it is broken"},
	} {
		if err := os.WriteFile(file, []byte("#!/bin/sh\n"+c.script+"\n"), 0o777); err != nil {
			t.Fatal(err)
		}
		run := b.process(t.Context(), impl, row{mode: "test", test: "X"}, time.Minute)
		if c.want != nil && c.want["seconds"] == 0 && run.Values["seconds"] > 0 { // the process's
			run.Values["seconds"] = 0
		}
		delete(run.Values, "cpu_s")
		if run.Failure != c.failed || !reflect.DeepEqual(run.Values, c.want) {
			t.Errorf("%s:\n%+v, want %v, %q", c.script, run, c.want, c.failed)
		}
	}
}
