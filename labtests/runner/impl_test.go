package main

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"pontoon.dev/labrun/internal/cli"
	"pontoon.dev/labrun/internal/fixture"
)

// replace2017 turns the textbook into what it would have been in 2017: with
// another ApplyMsg, two calls to save, and no labgob.
var replace2017 = strings.NewReplacer(
	`"6.5840/labgob"`, `labgob "encoding/gob"`,
	`ApplyMsg{CommandValid: true, Command: command, CommandIndex: rf.lastApplied}`, `ApplyMsg{Index: rf.lastApplied, Command: command}`,
	`&ApplyMsg{SnapshotValid: true, Snapshot: args.Data, SnapshotTerm: term, SnapshotIndex: index}`, `&ApplyMsg{Index: index, UseSnapshot: true, Snapshot: args.Data}`,
	`rf.pending.SnapshotIndex`, `rf.pending.Index`,
	"\tCommandValid bool\n\tCommand      interface{}\n\tCommandIndex int\n\n\tSnapshotValid bool\n\tSnapshot      []byte\n\tSnapshotTerm  int\n\tSnapshotIndex int\n",
	"\tIndex       int\n\tCommand     interface{}\n\tUseSnapshot bool\n\tSnapshot    []byte\n",
	"\tdefault:\n\t\tpanic(", "\tcase interface {\n\t\tSaveSnapshot(snapshot []byte)\n\t\tSaveRaftState(state []byte)\n\t}:\n"+
		"\t\tif snapshot != nil {\n\t\t\tp.SaveSnapshot(snapshot)\n\t\t}\n\t\tp.SaveRaftState(state)\n\tdefault:\n\t\tpanic(",
)

// textbookRaft writes labrun bench's Go Raft, as a student of a year would have
// it, to the directory dir, which takes the place of what is there.
func textbookRaft(t *testing.T, year int, dir string) {
	t.Helper()
	api, others := "api_classic.go", "api_tester1.go"
	if year >= 2025 {
		api, others = others, api
	}
	text2017 := strings.NewReplacer()
	if year == 2017 {
		text2017 = replace2017
	}
	imports := map[int]string{2017: `"`, 2018: `"`, 2020: `"../`, 2021: `"6.824/`, 2022: `"6.824/`}[year]
	if imports == "" {
		imports = `"6.5840/`
	}
	from := filepath.Join(root(t), "labtests", "runner", "internal", "textbook", "_raft")
	names, err := filepath.Glob(filepath.Join(from, "*.go"))
	if err != nil || len(names) < 5 {
		t.Fatal(names, err)
	}
	for _, name := range names {
		text, err := os.ReadFile(name)
		base := filepath.Base(name)
		if err == nil && base != others {
			if base == api {
				base = "api.go"
			}
			err = os.WriteFile(filepath.Join(dir, base), []byte(strings.ReplaceAll(text2017.Replace(string(text)), `"6.5840/`, imports)), 0o666)
		}
		if err != nil {
			t.Fatal(err)
		}
	}
}

// builds skips, under -short, a test that compiles lab trees.
func builds(t *testing.T) {
	t.Helper()
	if testing.Short() {
		t.Skip("it compiles lab trees: make test-release runs it")
	}
}

// wholeTree is a copy of the embedded tree with the textbook Raft as its own.
func wholeTree(t *testing.T) *lab {
	t.Helper()
	builds(t)
	l := &lab{t: t, dir: t.TempDir(), tmp: t.TempDir()}
	err := fixture.WriteWhole(root(t), l.dir)
	if err == nil {
		textbookRaft(t, 2023, filepath.Join(l.dir, "src", "raft"))
		l.hash, err = fixture.Hash(l.dir)
	}
	if err != nil {
		t.Fatal(err)
	}
	return l
}

// noTools is an environment in which neither Rust nor a C compiler is found.
func noTools(t *testing.T) []string {
	t.Helper()
	dir := t.TempDir()
	goPath, err := findProgram("go")
	if err == nil {
		err = os.Symlink(goPath, filepath.Join(dir, "go"))
	}
	if err != nil {
		t.Fatal(err)
	}
	return []string{"PATH=" + dir, "CGO_ENABLED=0"}
}

func findProgram(name string) (string, error) {
	for _, dir := range filepath.SplitList(os.Getenv("PATH")) {
		if path := filepath.Join(dir, name); isExecutable(path) {
			return filepath.EvalSymlinks(path)
		}
	}
	return "", errors.New(name + " is not on PATH")
}

func isExecutable(path string) bool {
	info, err := os.Stat(path)
	return err == nil && info.Mode()&0o111 != 0 && !info.IsDir()
}

// A student's own Raft gets the course's whole suite in the time of a breath,
// with traces in which nothing is found.
func TestOwnRaftInVirtualTime(t *testing.T) {
	t.Parallel()
	l, traces := wholeTree(t), t.TempDir()
	code, out, words := l.run(noTools(t), "-virtual", "-impl", "own", "-part", "all", "-trace", traces)
	if code != 0 || strings.Count(out, "... Passed --") != 31 || !strings.Contains(words, "testing the checkout's own Raft in ") {
		t.Errorf("exit code %d\n%s%s", code, out, words)
	}
	kept := keptTraces(t, traces)
	if len(kept) != 31 {
		t.Errorf("%d traces were kept", len(kept))
	}
	noFindings(t, kept)
}

// Servers that are made while virtual time stands still have seeds of their own, although
// they take them from the clock.
func TestSeedsFromTheClock(t *testing.T) {
	t.Parallel()
	for _, seed := range []string{"time.Now().UnixNano()", "int64(time.Now().Nanosecond())"} {
		testSeeds(t, seed)
	}
}

func testSeeds(t *testing.T, seed string) {
	l := newLab(t, 2024, func(dir string) error {
		textbookRaft(t, 2024, filepath.Join(dir, "src", "raft"))
		file := filepath.Join(dir, "src", "raft", "raft.go")
		text, err := os.ReadFile(file)
		changed := strings.Replace(string(text), "rand.Int63n(", "rand.New(rand.NewSource("+seed+")).Int63n(", 1)
		if changed == string(text) {
			t.Error("the textbook Raft has no random timeouts")
		}
		return errors.Join(err, os.WriteFile(file, []byte(changed), 0o666))
	})
	if code, out, words := l.run(noTools(t), "-virtual", "-impl", "own", "-part", "2A"); code != 0 {
		t.Errorf("seeds of %s: exit code %d\n%s%s", seed, code, out, words)
	}
}

// Every year's tree runs a Raft of that year from anywhere, and its own.
func TestOtherRaftsInEachYear(t *testing.T) {
	t.Parallel()
	for _, year := range fixture.Years() {
		t.Run(fmt.Sprint(year), func(t *testing.T) {
			how, tests := []string{"-virtual", "-impl"}, 3
			raft := t.TempDir()
			textbookRaft(t, year, raft)
			l := newLab(t, year, nil)
			code, out, words := l.run(noTools(t), append(how, raft)...)
			if code != 0 || strings.Count(out, "... Passed --") != tests || !strings.Contains(words, "the Raft of "+raft) {
				t.Errorf("-impl DIR: exit code %d\n%s%s", code, out, words)
			}
			l = newLab(t, year, func(dir string) error {
				to := filepath.Join(dir, "src", "raft")
				if year >= 2025 {
					to = filepath.Join(dir, "src", "raft1")
				}
				textbookRaft(t, year, to)
				return nil
			})
			code, out, words = l.run(noTools(t), append(how, "own")...)
			if code != 0 || strings.Count(out, "... Passed --") != tests {
				t.Errorf("-impl own: exit code %d\n%s%s", code, out, words)
			}
			if year > 2017 {
				return
			}
			checkout := l.dir
			l = newLab(t, year, nil)
			code, out, words = l.run(noTools(t), append(how, checkout)...)
			if code != 0 || strings.Count(out, "... Passed --") != tests || !strings.Contains(words, "the Raft of "+filepath.Join(checkout, "src", "raft")) {
				t.Errorf("-impl CHECKOUT: exit code %d\n%s%s", code, out, words)
			}
		})
	}
}

// The skeleton of 2017 elects nobody, but it is what runs.
func TestOwnRaftOf2017(t *testing.T) {
	t.Parallel()
	l := newLab(t, 2017, nil)
	code, out, words := l.run(noTools(t), "-virtual", "-impl", "own", "-part", "2A")
	if code != 1 || !strings.Contains(out, "--- FAIL: TestSmoke2A") || !strings.Contains(words, "the checkout's own Raft") {
		t.Errorf("exit code %d\n%s%s", code, out, words)
	}
}

// With the key/value lab's parts the tree stays what it is, too, or it gets
// another Raft below its own service, or below Pontoon's.
func TestOwnKeyValueService(t *testing.T) {
	t.Parallel()
	raft := t.TempDir()
	textbookRaft(t, 2022, raft)
	l := newLab(t, 2022, func(dir string) error {
		textbookRaft(t, 2022, filepath.Join(dir, "src", "raft"))
		return fixture.AddStudentKV(root(t), 2022, dir)
	})
	for _, c := range []struct{ impl, keep, said string }{
		{"own", "", "all files are the checkout's own"},
		{raft, "kvraft", "of package raft, package kvraft is the checkout's own"},
		{raft, "", "Pontoon replaces server.go of package kvraft, the Raft of "},
	} {
		code, out, words := l.run(noTools(t), "-virtual", "-impl", c.impl, "-part", "kv", "-keep", c.keep, "-v")
		if code != 0 || strings.Count(out, "... Passed --") != 2 || !strings.Contains(words, c.said) {
			t.Errorf("%+v: exit code %d\n%s%s", c, code, out, words)
		}
	}
}

// A Raft that does not fit gets a sentence.
func TestRaftsThatDoNotFit(t *testing.T) {
	t.Parallel()
	l := newLab(t, 2023, nil)
	write := func(name, text string) string {
		dir := t.TempDir()
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o666); err != nil {
			t.Fatal(err)
		}
		return dir
	}
	old, new := t.TempDir(), t.TempDir()
	textbookRaft(t, 2022, old)
	textbookRaft(t, 2025, new)
	checkout := newLab(t, 2021, nil).dir
	for _, c := range []struct{ impl, want string }{
		{"/no/such/raft", "/no/such/raft does not exist"},
		{"pontoo", "or use own, pontoon, etcd or hashicorp"},
		{write("x.go", "package kvraft\n"), "is in package kvraft: give the directory of a package raft"},
		{write("raft.go", "package raft\n\nfunc {"), "this Raft does not compile: "},
		{write("raft.go", "package raft\n\ntype Raft struct{}\n"), "has a func Make"},
		{write("notes.txt", ""), "has a func Make"},
		{old, `imports "6.824/labrpc", and the lab of 2023`},
		{new, `raftapi", and the lab of 2023`},
		{checkout, "this Raft is from 2021, and the tests from 2023 have a different interface: run it in its own tree, with -lab " + checkout},
	} {
		code, _, words := l.run(nil, "-impl", c.impl)
		if code != cli.ExitUsage || !strings.Contains(words, c.want) || strings.Count(words, "\n") != 1 {
			t.Errorf("-impl %s: exit code %d\n%s", c.impl, code, words)
		}
	}
	code, _, words := l.run(nil, "-impl", "own", "-cargo-feature", "mutants")
	if code != cli.ExitUsage || !strings.Contains(words, "-impl own: -lib and -cargo-feature apply to Pontoon only") {
		t.Errorf("exit code %d\n%s", code, words)
	}
}

// What the compiler says of another Raft comes with whose files they are.
func TestARaftThatDoesNotCompile(t *testing.T) {
	t.Parallel()
	raft := t.TempDir()
	textbookRaft(t, 2023, raft)
	if err := os.WriteFile(filepath.Join(raft, "more.go"), []byte("package raft\n\nvar more int = \"\"\n"), 0o666); err != nil {
		t.Fatal(err)
	}
	l := newLab(t, 2023, nil)
	code, _, words := l.run(nil, "-virtual", "-impl", raft)
	if code != cli.ExitUsage || !strings.Contains(words, "package raft does not compile with the Raft of "+raft+" in it") || !strings.Contains(words, filepath.Join(raft, "more.go")+":3:") {
		t.Errorf("exit code %d\n%s", code, words)
	}

	// The tree's own is compiled with calls in it that record.
	at, line := "", 0
	l = newLab(t, 2023, func(dir string) error {
		at = filepath.Join(dir, "src", "raft")
		textbookRaft(t, 2023, at)
		text, err := os.ReadFile(filepath.Join(at, "api.go"))
		line = strings.Count(string(text), "\n") + 1
		if err == nil {
			err = os.WriteFile(filepath.Join(at, "api.go"), append(text, "var more int = \"\"\n"...), 0o666)
		}
		return err
	})
	code, _, words = l.run(nil, "-virtual", "-impl", "own")
	if code != cli.ExitUsage || !strings.Contains(words, fmt.Sprintf("%s/api.go:%d:", at, line)) {
		t.Errorf("-impl own: exit code %d\n%s", code, words)
	}
}
