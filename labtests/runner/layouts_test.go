package main

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"pontoon.dev/labrun/internal/cli"
	"pontoon.dev/labrun/internal/virtual"
)

// studentLab is the fixture of a year with the textbook Raft as its own. change receives its src.
func studentLab(t *testing.T, year int, change func(src string) error) *lab {
	t.Helper()
	return newLab(t, year, func(dir string) error {
		raft := "raft"
		if year >= 2025 {
			raft = "raft1"
		}
		textbookRaft(t, year, filepath.Join(dir, "src", raft))
		if change == nil {
			return nil
		}
		return change(filepath.Join(dir, "src"))
	})
}

// in runs labrun in a directory of the checkout, as a student would.
func (l *lab) in(dir string, env []string, args ...string) (code int, stdout, stderr string) {
	l.t.Helper()
	cmd := command(l.t, append([]string{"TMPDIR=" + l.tmp, "PONTOON_ROOT=" + root(l.t)}, env...), args...)
	cmd.Dir = filepath.Join(l.dir, dir)
	return result(l.t, cmd)
}

// writeAll writes files, given as pairs of a path below dir and a text.
func writeAll(dir string, pairs ...string) (err error) {
	for i := 0; i < len(pairs); i += 2 {
		file := filepath.Join(dir, pairs[i])
		err = errors.Join(err, os.MkdirAll(filepath.Dir(file), 0o777), os.WriteFile(file, []byte(pairs[i+1]), 0o666))
	}
	return err
}

func rename(dir, from, to string) error {
	return errors.Join(os.MkdirAll(filepath.Dir(filepath.Join(dir, to)), 0o777), os.Rename(filepath.Join(dir, from), filepath.Join(dir, to)))
}

// Each of these checkouts works with go test.
func TestRearrangedCheckoutsRun(t *testing.T) {
	t.Parallel()
	const usesLogger = "package raft\n\nimport _ \"example.org/logger\"\n"
	gopath := t.TempDir()
	if err := writeAll(gopath, "src/example.org/logger/logger.go", "package logger\n"); err != nil {
		t.Fatal(err)
	}
	for name, c := range map[string]struct {
		year   int
		change func(src string) error
		env    []string
		said   string
	}{
		"persister in a subpackage": {year: 2023, said: "(2023 lab, virtual time)", change: func(src string) error {
			return errors.Join(rename(src, "raft/persister.go", "raft/store/persister.go"),
				edit(t, filepath.Join(src, "raft/store/persister.go"), "package raft", "package store"),
				writeAll(src, "raft/alias.go", "package raft\n\nimport \"6.5840/raft/store\"\n\ntype Persister = store.Persister\n\nvar MakePersister = store.MakePersister\n"))
		}},
		"harness renamed": {year: 2022, change: func(src string) error {
			return errors.Join(rename(src, "raft/config.go", "raft/config_test.go"), rename(src, "raft/test_test.go", "raft/raft_test.go"))
		}},
		"tests without parts": {year: 2018, change: func(src string) error {
			return edit(t, filepath.Join(src, "raft/test_test.go"), "TestSmoke2A", "TestSmokeElection", "TestSmoke2C", "TestPersist", "TestSmoke2D", "TestSnapshot")
		}},
		"checkout in a subdirectory": {year: 2024, said: "in labs/6.5840/src/raft (", change: func(src string) error {
			return rename(filepath.Dir(src), "src", "labs/6.5840/src")
		}},
		"package from the user's GOPATH": {year: 2018, env: []string{"GOPATH=" + gopath}, change: func(src string) error {
			return writeAll(src, "raft/logging.go", usesLogger)
		}},
		"relative imports and a package from GOPATH": {year: 2020, env: []string{"GOPATH=" + gopath}, change: func(src string) error {
			return writeAll(src, "raft/logging.go", usesLogger)
		}},
		"workspace": {year: 2023, env: []string{"GOPROXY=off"}, change: func(src string) error {
			return writeAll(src, "raft/logging.go", usesLogger, "../go.work", "go 1.21\n\nuse (\n\t./src\n\t./logger\n)\n",
				"../logger/go.mod", "module example.org/logger\n\ngo 1.21\n", "../logger/logger.go", "package logger\n")
		}},
		"vendored module": {year: 2023, env: []string{"GOPROXY=off"}, change: func(src string) error {
			return writeAll(src, "raft/logging.go", usesLogger, "go.mod", "module 6.5840\n\ngo 1.15\n\nrequire example.org/logger v1.0.0\n",
				"vendor/modules.txt", "# example.org/logger v1.0.0\n## explicit\nexample.org/logger\n", "vendor/example.org/logger/logger.go", "package logger\n")
		}},
	} {
		t.Run(name, func(t *testing.T) {
			l := studentLab(t, c.year, c.change)
			code, out, words := l.in(".", c.env, "test", "-run", "Smoke(.A|Election)")
			if code != 0 || strings.Count(out, "... Passed --") != 2 || !strings.Contains(words, "testing the checkout's own Raft in ") || !strings.Contains(words, c.said) {
				t.Errorf("exit code %d\n%s%s", code, out, words)
			}
			l.checkUntouched()
		})
	}
}

func TestMissingGopathPackageSaysWhereToPutIt(t *testing.T) {
	t.Parallel()
	l := studentLab(t, 2018, func(src string) error {
		return writeAll(src, "raft/logging.go", "package raft\n\nimport _ \"example.org/logger\"\n")
	})
	code, _, words := l.in(".", nil, "test", "2A")
	if code != cli.ExitUsage || !strings.Contains(words, "copy it to "+filepath.Join(l.dir, "src/example.org/logger")) {
		t.Errorf("exit code %d\n%s", code, words)
	}
}

// The Raft in src/raft passes, and the second one fails.
func TestSecondRaftIsTheOneTested(t *testing.T) {
	t.Parallel()
	l := studentLab(t, 2023, func(src string) error {
		copied := filepath.Join(t.TempDir(), "raft")
		return errors.Join(os.CopyFS(copied, os.DirFS(filepath.Join(src, "raft"))),
			os.CopyFS(filepath.Join(src, "raft", "v2"), os.DirFS(copied)),
			writeAll(src, "raft/v2/fails_test.go", failing, "draft/raft.go", "package raft\n\ntype Raft struct{}\n"))
	})
	for dir, args := range map[string][]string{"src/raft/v2": {"test", "2A"}, ".": {"test", "2A", "-lab", "src/raft/v2"}} {
		if code, out, words := l.in(dir, nil, args...); code != 1 || !strings.Contains(out, "as it should") {
			t.Errorf("%v in %s: exit code %d\n%s%s", args, dir, code, out, words)
		}
	}
	// The services use src/raft.
	if code, out, words := l.in("src/raft/v2", nil, "test", "kvraft"); code != cli.ExitUsage || !strings.Contains(words, "has no part kvraft") {
		t.Errorf("exit code %d\n%s%s", code, out, words)
	}
	if code, out, words := l.in("src/draft", nil, "test", "2A"); code != cli.ExitUsage || !strings.Contains(words, "with -impl .") {
		t.Errorf("exit code %d\n%s%s", code, out, words)
	}
}

func TestSpareRaftFileInTheRootIsIgnored(t *testing.T) {
	t.Parallel()
	l := studentLab(t, 2023, func(src string) error {
		return writeAll(filepath.Dir(src), "old_raft.go", "package raft\n\ntype Raft struct{}\n")
	})
	if _, out, words := l.in(".", nil, "test", "-run", "NoSuchTest"); strings.Contains(words, "use another Raft") || !strings.Contains(words, "NoSuchTest") {
		t.Error(out, words)
	}
}

func TestBundledLabNeverReplacesTheUsersCheckout(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		change func(src string) error
		dirs   []string
		want   string
	}{
		"no raft": {func(src string) error { return os.RemoveAll(filepath.Join(src, "raft")) },
			[]string{".", "src", "src/kvraft", "src/main"}, "but not both raft and labrpc"},
		"two checkouts": {func(src string) error {
			return errors.Join(os.CopyFS(filepath.Join(src, "../lab2/src"), os.DirFS(src)), rename(filepath.Dir(src), "src", "lab3/src"))
		}, []string{"."}, "holds 2 lab checkouts"},
		"a Raft alone": {func(src string) error {
			return errors.Join(os.RemoveAll(src), writeAll(src, "mine/raft.go", "package raft\n\ntype Raft struct{}\n"))
		}, []string{"src/mine"}, "with -impl ."},
	} {
		l := studentLab(t, 2023, c.change)
		for _, dir := range c.dirs {
			if code, out, words := l.in(dir, nil, "test", "2A"); code != cli.ExitUsage || out != "" || !strings.Contains(words, c.want) {
				t.Errorf("%s, in %s: exit code %d\n%s%s", name, dir, code, out, words)
			}
		}
	}
}

// Each checkout takes a name that one of labrun's instruments needs.
func TestInstrumentsThatDoNotBuildAreSwitchedOff(t *testing.T) {
	tracing := []string{"raft/taken.go", "package raft\n\nvar pontoonhook int\n"}
	clock := []string{"raft/" + virtual.EntryName, "package raft\n"}
	probe := []string{"raft/" + virtual.ProbeName, "package raft\n"}
	for want, files := range map[string][]string{
		"tracing is off":                   tracing,
		"virtual time is off":              clock,
		"tracing and virtual time are off": append(clock, probe...),
	} {
		l := studentLab(t, 2023, func(src string) error { return writeAll(src, files...) })
		code, out, words := l.in(".", nil, "test", "2A")
		if code != 0 || strings.Count(out, "... Passed --") != 2 || strings.Count(words, "\n") != 3 ||
			!strings.Contains(words, "labrun: "+want+", because") || !strings.Contains(words, "the fault is labrun's") {
			t.Errorf("%s: exit code %d\n%s%s", want, code, out, words)
		}
		if want == "virtual time is off" {
			if code, _, words := l.in(".", nil, "test", "2A", "-virtual"); code != cli.ExitUsage || !strings.Contains(words, "run with -real") {
				t.Errorf("-virtual: exit code %d\n%s", code, words)
			}
		}
	}
}

func TestConflictWithTheAdapterIsNamed(t *testing.T) {
	t.Parallel()
	l := newLab(t, 2023, put("config.go", "\ntype Raft int\n"))
	for _, mode := range [][]string{nil, {"-real"}} {
		code, _, words := l.run(nil, append(mode, "2A")...)
		if code != cli.ExitUsage || !strings.Contains(words, "Raft redeclared") || !strings.Contains(words, "lacks support for this harness") {
			t.Errorf("%v: exit code %d\n%s", mode, code, words)
		}
	}
}
