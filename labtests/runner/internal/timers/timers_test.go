package timers

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"pontoon.dev/labrun/internal/fixture"
	"pontoon.dev/labrun/internal/gotool"
	"pontoon.dev/labrun/internal/labtree"
	"pontoon.dev/labrun/internal/overlay"
	"pontoon.dev/labrun/internal/overlay/replace"
)

const root = "../../../.."

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

// labOf writes a year's lab with further files, whose paths are below src.
func labOf(t *testing.T, year int, files map[string]string) *labtree.Tree {
	t.Helper()
	dir := t.TempDir()
	if err := fixture.Write(root, year, dir); err != nil {
		t.Fatal(err)
	}
	for name, text := range files {
		write(t, filepath.Join(dir, "src", name), text)
	}
	return must(labtree.Open(dir))
}

func write(t *testing.T, path, text string) {
	t.Helper()
	if err := os.MkdirAll(filepath.Dir(path), 0o777); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(path, []byte(text), 0o666); err != nil {
		t.Fatal(err)
	}
}

func codeOf(t *testing.T, tree *labtree.Tree, impl string, keep ...string) *Code {
	t.Helper()
	shim := must(filepath.Abs(filepath.Join(root, "go-shim")))
	o := must(overlay.New(tree, overlay.Options{Shim: shim, Work: t.TempDir(), Raft: must(replace.FindRaft(impl, tree)), Keep: keep}))
	if err := o.Write(); err != nil {
		t.Fatal(err)
	}
	must(o.Verify(t.Context(), must(gotool.FindGo(tree.Dir)), gotool.Environ(o.Env()...), o.Flags()))
	return &Code{Tree: tree, Planned: o.TestedAndBelow(), Listed: o.Listed}
}

// describe returns a call in a form such as "clock.go:3 Reset", or "" for nil.
func describe(call *Call) string {
	if call == nil {
		return ""
	}
	return fmt.Sprintf("%s:%d %s", filepath.Base(call.File), call.Line, call.Method)
}

// header is the first line of each case of TestFindsCodeThatMakesAndUsesATimer.
const header = `package raft; import ("bytes"; "time"; clock "time"); `

func TestFindsCodeThatMakesAndUsesATimer(t *testing.T) {
	tree := labOf(t, 2023, map[string]string{"raft/mine.go": header})
	code := codeOf(t, tree, replace.Own)
	const waits = "func wait() { <-time.NewTimer(1).C }; "
	for _, c := range []struct{ source, want string }{
		{"func f() { t := time.NewTimer(1); t.Reset(2) }", "1 Reset"},
		{"func f() { t := clock.NewTicker(1); defer t.Stop() }", "1 Stop"},
		{"func f() { t := time.NewTimer(1)\nif len(t.C) > 0 { <-t.C } }", "2 len"},
		{waits + "type s struct{ all []*time.Timer }; func (x s) f() int { return len((x.all[0].C)) }", "1 len"},
		{waits + "type a struct{ *time.Timer }; type b struct{ a }; func f(x *b) { x.Stop() }", "1 Stop"},
		{waits + "var restart = (*time.Timer).Reset", "1 Reset"},
		{"func f(s interface{ Stop() }) { s.Stop() }; func g() { f(time.NewTicker(1)) }", "1 Stop"},
		{waits + "func f(t *time.Ticker) { defer t.Stop()\nt.Stop()\nt.Reset(1)\nt.Reset(2) }", "3 Reset"},
		{waits + "func f(t *time.Ticker) { defer t.Stop()\nt.Stop() }", "2 Stop"},
		{waits + "func f(b *bytes.Buffer, t *time.Timer) { b.Reset(); <-t.C\nt.Stop() }", "2 Stop"},
		{waits + "func f(log []int) int { return len(log) }", ""},
		{"func f(b *bytes.Buffer) { b.Reset(); <-time.After(1) }", ""},
		{"func f(t *time.Timer) { t.Reset(1) }; func g() { f(time.AfterFunc(1, g)) }", ""},
	} {
		write(t, filepath.Join(tree.Raft, "mine.go"), header+c.source)
		if got := strings.TrimPrefix(describe(Find(code)), "mine.go:"); got != c.want {
			t.Errorf("%s: got %q, want %q", c.source, got, c.want)
		}
	}
}

// stops returns a file of a package that stops a ticker in its second line.
func stops(pkg string) string {
	return "package " + pkg + "; import . \"time\"\nfunc Halt() { NewTicker(1).Stop() }\n"
}

func TestSearchesTheStudentsHelpersAndNotTheHarness(t *testing.T) {
	for year, prefix := range map[int]string{2018: "", 2020: "../", 2023: "6.5840/"} {
		tree := labOf(t, year, map[string]string{
			"raft/mine.go":      fmt.Sprintf("package raft; import _ %q", prefix+"util"),
			"raft/halt_test.go": stops("raft"), "labrpc/halt.go": stops("labrpc"), "unused/halt.go": stops("unused"),
			"util/clock.go": stops("util"),
		})
		code := codeOf(t, tree, replace.Own)
		if got := describe(Find(code)); got != "clock.go:2 Stop" {
			t.Errorf("%d: got %q", year, got)
		}
		write(t, filepath.Join(tree.Src, "util/clock.go"), "package util")
		if got := describe(Find(code)); got != "" {
			t.Errorf("%d: without the helper's call, got %q", year, got)
		}
	}
}

func TestSearchesOnlyTheCodeThatRunsOnAnotherRaft(t *testing.T) {
	for use, want := range map[string]string{"raft.ApplyMsg{}": "", "raft.Halt": "halt.go:2 Stop"} {
		tree := labOf(t, 2023, map[string]string{
			"raft/halt.go":   strings.NewReplacer(`. "time"`, `"time"`, "NewTicker", "time.NewTicker").Replace(stops("raft")),
			"kvraft/mine.go": `package kvraft; import "6.5840/raft"; var _ = ` + use,
		})
		if got := describe(Find(codeOf(t, must(tree.For("kvraft"))[0], replace.Pontoon, "kvraft"))); got != want {
			t.Errorf("a service that uses %s: got %q, want %q", use, got, want)
		}
	}
}

func TestGoModSelectsTheTimers(t *testing.T) {
	for lines, want := range map[string]bool{
		"": true, "go 1.15": true, "go 1.22.12": true, "go 1.23": false, "go 1.23rc1": false, "go 1.27": false,
		"go 1.22\ngodebug asynctimerchan=0": false, "go 1.24\ngodebug default=go1.22": true,
	} {
		if got := AreOld(labOf(t, 2023, map[string]string{"go.mod": "module 6.5840\n" + lines + "\n"})); got != want {
			t.Errorf("%q: got %t, want %t", lines, got, want)
		}
	}
	if !AreOld(labOf(t, 2018, nil)) || !AreOld(labOf(t, 2020, nil)) {
		t.Error("a lab without modules must have the old timers")
	}
}

func TestCommandFitsTheYear(t *testing.T) {
	t.Setenv("GOROOT", "")
	const withoutModules = `(root=$(GO111MODULE=on GOTOOLCHAIN=go1.26.8 go -C / env GOROOT) && PATH="$root/bin:$PATH" GO111MODULE=off `
	for _, c := range []struct {
		year  int
		files map[string]string
		want  string
	}{
		{2018, nil, withoutModules + "GOPATH='/my labs' go -C raft test -run 'A$')"},
		{2020, nil, withoutModules + "go -C raft test -run 'A$')"},
		{2023, nil, "GOTOOLCHAIN=go1.26.8 go -C raft test -run 'A$'"},
		{2023, map[string]string{"go.work": "go 1.27\nuse .\n"}, "GOTOOLCHAIN=go1.26.8 GOWORK=off go -C raft test -run 'A$'"},
		{2026, nil, "(export GOTOOLCHAIN=go1.26.8 && go -C main build raft1d.go && go -C raft1 test -run 'A$')"},
	} {
		tests := labtree.Selection{Names: []string{"TestA"}, Pattern: "A$"}
		if got := Command(labOf(t, c.year, c.files), tests, "/my labs", filepath.Base); got != c.want {
			t.Errorf("%d: got %s, want %s", c.year, got, c.want)
		}
	}
}

// The go of this test fails if it is asked for the old Go, as it does offline, and passes otherwise.
func TestCommandFailsWithoutTheCoursesGo(t *testing.T) {
	bin := t.TempDir()
	const script = "#!/bin/sh\nif [ $GOTOOLCHAIN != local ] && [ $GO111MODULE != off ]; then echo no download >&2; exit 1; fi\n"
	if err := os.WriteFile(filepath.Join(bin, "go"), []byte(script), 0o777); err != nil {
		t.Fatal(err)
	}
	mapReduce := labOf(t, 2018, map[string]string{
		"mapreduce/master.go":    "package mapreduce",
		"mapreduce/test_test.go": `package mapreduce; import "testing"; func TestA(t *testing.T) {}`,
		"main/test-wc.sh":        "go run wc.go",
	})
	oneTest := labtree.Selection{Names: []string{"TestA"}}
	for tree, tests := range map[*labtree.Tree]labtree.Selection{
		labOf(t, 2018, nil): oneTest, labOf(t, 2020, nil): oneTest, labOf(t, 2023, nil): oneTest, labOf(t, 2026, nil): oneTest,
		must(mapReduce.For("mapreduce"))[0]: {Names: []string{"TestA", "wc"}},
	} {
		command := Command(tree, tests, "/labs", filepath.Clean)
		cmd := exec.Command("sh", "-c", command)
		cmd.Env = []string{"PATH=" + bin + ":" + os.Getenv("PATH"), "GOTOOLCHAIN=local", "GO111MODULE=on"}
		if out, err := cmd.CombinedOutput(); err == nil || string(out) != "no download\n" {
			t.Errorf("%s: %v\n%s", command, err, out)
		}
	}
}

// Scripts run the tests wc and ii of 2018, so go test would match nothing and print PASS.
func TestCommandRunsTheScriptsOfMapReduce(t *testing.T) {
	tree := must(labOf(t, 2018, map[string]string{
		"mapreduce/master.go":    "package mapreduce",
		"mapreduce/test_test.go": `package mapreduce; import "testing"; func TestA(t *testing.T) {}`,
	}).For("mapreduce"))[0]
	for want, tests := range map[string]labtree.Selection{
		"cd main; bash test-wc.sh":                                                 {Names: []string{"wc"}, Pattern: "wc"},
		"go -C mapreduce test -vet=off -run A":                                     {Names: []string{"TestA"}, Pattern: "A"},
		"go -C mapreduce test -vet=off; cd main; bash test-wc.sh; bash test-ii.sh": {Names: []string{"TestA", "wc", "ii"}},
	} {
		if got := strings.Join(steps(tree, tests, filepath.Base), "; "); got != want {
			t.Errorf("%v: got %s, want %s", tests.Names, got, want)
		}
	}
}
