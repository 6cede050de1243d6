package main

import (
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"pontoon.dev/labrun/internal/cli"
	"pontoon.dev/labrun/internal/fixture"
)

// contents maps every file and directory below dir to its mode and text.
func contents(t *testing.T, dir string) map[string]string {
	t.Helper()
	all := map[string]string{}
	err := filepath.WalkDir(dir, func(path string, entry fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		info, err := entry.Info()
		if err != nil {
			return err
		}
		text, _ := os.ReadFile(path) // a directory has none
		all[path] = info.Mode().String() + string(text)
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	return all
}

func (l *lab) checkContents(want map[string]string) {
	l.t.Helper()
	got := contents(l.t, l.dir)
	all := maps.Clone(got)
	maps.Copy(all, want)
	for path := range all {
		if got[path] != want[path] {
			l.t.Errorf("%s is %.80q, want %.80q", path, got[path], want[path])
		}
	}
}

// must runs labrun in the checkout and requires exit code 0.
func (l *lab) must(args ...string) (stdout, stderr string) {
	l.t.Helper()
	code, out, words := l.in(".", nil, args...)
	if code != 0 {
		l.t.Fatalf("labrun %v: exit code %d\n%s%s", args, code, out, words)
	}
	return out, words
}

func (l *lab) shell(script string) (code int, output string) {
	cmd := exec.Command("sh", "-c", script)
	cmd.Dir = l.dir
	code, out, words := result(l.t, cmd)
	return code, out + words
}

// The fixtures' own Raft is a skeleton, so a test passes only on Pontoon. The directory's
// name is that of a second download.
func TestAttachThenPlainGoTestThenDetach(t *testing.T) {
	for _, year := range []int{2018, 2020, 2024, 2026} {
		t.Run(fmt.Sprint(year), func(t *testing.T) {
			l := newLab(t, year, func(dir string) error {
				var err error
				if year == 2026 {
					err = os.WriteFile(filepath.Join(dir, "src/main/raft1d"), []byte("#!/bin/false\n"), 0o777)
				}
				return errors.Join(err, rename(dir, "src", "my labs (1)/src"))
			})
			before := contents(t, l.dir)
			out, words := l.must("attach")
			_, sample, _ := strings.Cut(read(t, filepath.Join(root(t), "docs", "labs.md")), "\n$ labrun attach\n")
			if sample, _, _ = strings.Cut(sample, "$ "); !matchesSample(sample, out) {
				t.Errorf("attach printed:\n%sdocs/labs.md shows:\n%s", out, sample)
			}
			if words != "" {
				t.Errorf("attach warned: %s", words)
			}
			printed := strings.Split(out, "\n")[1]
			if code, output := l.shell(printed); code != 0 || !strings.Contains(output, "... Passed --") || !strings.Contains(output, "Pontoon replaces your package raft") {
				t.Errorf("%s: exit code %d\n%s", printed, code, output)
			}
			l.must("detach")
			l.checkContents(before)
			if out, _ := l.must("detach"); !strings.Contains(out, "nothing to do") {
				t.Errorf("second detach: %s", out)
			}
		})
	}
}

func TestAttachedCheckout(t *testing.T) {
	l := newLab(t, 2023, func(dir string) error {
		return errors.Join(fixture.AddStudent(root(t), dir), fixture.AddStudentKV(root(t), 2023, dir),
			writeAll(dir, "src/kvraft/term.go", "package kvraft\n\nfunc (kv *KVServer) term() int { return kv.rf.CurrentTerm() }\n",
				"src/shardkv/peek.go", "package shardkv\n\nimport \"6.5840/raft\"\n\nvar _ = (&raft.Raft{}).Peek\n"))
	})
	want, raft := contents(t, l.dir), filepath.Join(l.dir, "src", "raft")
	if _, words := l.must("attach"); !strings.Contains(words, "inside_test.go is left out") || !strings.Contains(words, "your package shardkv does not compile on Pontoon: ") || strings.Contains(words, "kvraft") {
		t.Errorf("warnings: %s", words)
	}

	// labrun test says whose Raft it runs, and never passes it off as the student's.
	out, words := l.must("test", "3A")
	if !strings.Contains(out, "... Passed --") || !strings.Contains(words, "testing your kvraft on Pontoon (attached) in src/kvraft") {
		t.Errorf("labrun test:\n%s%s", out, words)
	}
	for _, impl := range []string{"own", raft} {
		if code, _, words := l.in(".", nil, "test", "-impl", impl); code != cli.ExitUsage || !strings.Contains(words, "labrun detach") {
			t.Errorf("-impl %s: exit code %d\n%s", impl, code, words)
		}
	}

	// A second attach replaces the first.
	l.must("attach", "shardctrler")
	if code, output := l.shell("cd src/shardctrler && go test"); code != 0 || !strings.Contains(output, "Pontoon replaces your package shardctrler") {
		t.Errorf("go test: exit code %d\n%s", code, output)
	}

	if _, words := l.must("test", "shardctrler", "-virtual"); !strings.Contains(words, "testing Pontoon (attached) in src/shardctrler") {
		t.Errorf("labrun test shardctrler:\n%s", words)
	}

	// The student goes on working, and git clean removes Pontoon's library.
	err := errors.Join(put("raft.go", "// more\n")(l.dir), put("util_pontoon.go", "// mine\n")(l.dir), os.RemoveAll(filepath.Join(l.dir, "src", "_pontoon")))
	if err != nil {
		t.Fatal(err)
	}
	want[filepath.Join(raft, "raft.go")] += "// more\n"
	want[filepath.Join(raft, "util_pontoon.go.edited")] = contents(t, raft)[filepath.Join(raft, "util_pontoon.go")]
	if _, words := l.must("detach"); !strings.Contains(words, "your version is kept as") {
		t.Errorf("detach: %s", words)
	}
	l.checkContents(want)
}

func TestAllPassesInAnAttachedCheckout(t *testing.T) {
	l := newLab(t, 2023, nil)
	l.must("attach")
	if out, _ := l.must("all"); !strings.Contains(out, "--- check: ok") || strings.Contains(out, "data races") {
		t.Errorf("labrun all:\n%s", out)
	}
}

func TestFailedAttachChangesNothing(t *testing.T) {
	t.Parallel()
	for want, c := range map[string]struct {
		files, args []string
	}{
		"does not compile with Pontoon in it": {files: []string{"src/raft/extra_test.go", "package raft\n\nimport \"os\"\n\nvar _ = os.Nothing\n"}},
		"uses Raft.role (test_test.go:5)":     {files: []string{"src/raft/test_test.go", "package raft\n\nimport \"testing\"\n\nfunc TestInside2A(t *testing.T) { _ = (&Raft{}).role }\n"}},
		"util_pontoon.go conflicts with":      {files: []string{"src/raft/util_pontoon.go", "package raft\n"}},
		"_pontoon conflicts with":             {files: []string{"src/_pontoon/notes.txt", "mine"}},
		`cannot replace "mr"`:                 {args: []string{"mr"}},
	} {
		l := newLab(t, 2024, func(dir string) error { return writeAll(dir, c.files...) })
		before := contents(t, l.dir)
		if code, out, words := l.in(".", nil, append([]string{"attach"}, c.args...)...); code != cli.ExitUsage || out != "" || !strings.Contains(words, want) {
			t.Errorf("%s: exit code %d\n%s%s", want, code, out, words)
		}
		l.checkContents(before)
	}
}
