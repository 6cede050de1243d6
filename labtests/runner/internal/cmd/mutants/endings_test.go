package mutants

import (
	"bytes"
	"context"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"pontoon.dev/labrun/internal/gotool"
	"pontoon.dev/labrun/internal/virtual"
)

// stuck never ends, and says once to the pipe BEGUN, if there is one, that it is
// there.
const stuck = "if [ -n \"$BEGUN\" ]; then echo > \"$BEGUN\"; fi\nexec sleep 1000\n"

func script(t *testing.T, text string) string {
	t.Helper()
	file := filepath.Join(t.TempDir(), "program")
	if err := os.WriteFile(file, []byte("#!/bin/sh\n"+text), 0o777); err != nil {
		t.Fatal(err)
	}
	return file
}

// labOf is a suite of one test that never ends; limits are in wall time.
func labOf(t *testing.T, ofTest, ofPass time.Duration) *lab {
	t.Helper()
	dir := t.TempDir()
	for name, text := range map[string]string{
		"go.mod": "module raft\n\ngo 1.22\n",
		"raft_test.go": `package raft

import (
	"os"
	"testing"
)

func TestStuck2A(t *testing.T) {
	if pipe := os.Getenv("BEGUN"); pipe != "" {
		if err := os.WriteFile(pipe, nil, 0); err != nil {
			t.Fatal(err)
		}
	}
	r, _, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	r.Read(make([]byte, 1))
}
`,
	} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o666); err != nil {
			t.Fatal(err)
		}
	}
	goPath, err := gotool.FindGo(dir)
	if err != nil {
		t.Fatal(err)
	}
	var words bytes.Buffer
	program, err := virtual.Compile(t.Context(), virtual.Job{
		Go: goPath, Dir: dir, Env: gotool.Environ("GOWORK=off", "GOFLAGS=", "GOTOOLCHAIN=local"), Work: t.TempDir(),
		Tests: []string{"TestStuck2A"}, Jobs: 1, Real: true, Wall: ofTest, Limit: time.Hour, Out: &words, Err: &words,
	})
	if err != nil {
		t.Fatalf("%v\n%s", err, &words)
	}
	return &lab{program: program, passes: 1, wall: ofPass}
}

// What does not end is a kill, and stands in the table as what it is.
func TestHangs(t *testing.T) {
	const short = 50 * time.Millisecond // nothing here ends of itself, however long
	for name, c := range map[string]struct {
		suite suite
		cell  string
	}{
		"paper":          {&paper{root: root(t), program: script(t, stuck), limit: short}, "hang"},
		"sim":            {&simulator{root: root(t), program: script(t, stuck), seeds: 10, ranges: 2, limit: short}, "hang"},
		"lab, of a test": {labOf(t, short, time.Hour), "TestStuck2A (hang), pass 1, "},
		"lab, of a pass": {labOf(t, time.Hour, short), "a pass that does not end within 50ms (hang), pass 1, "},
	} {
		result, err := c.suite.try(t.Context(), "some-mutant")
		column, _, _ := strings.Cut(name, ",")
		if err != nil || !result.Killed || result.How != "hang" || !strings.HasPrefix(cell(column, "some-mutant", result), c.cell) {
			t.Errorf("%s: %+v, %v: %s", name, result, err, cell(column, "some-mutant", result))
		}
		if (Row{Suites: map[string]Result{column: result}}).survived() {
			t.Errorf("%s: it counts as a survivor", name)
		}
	}
}

// A signal to labrun is no verdict about the mutant that was being tried.
func TestInterrupts(t *testing.T) {
	const long = time.Hour
	for name, s := range map[string]suite{
		"paper": &paper{root: root(t), program: script(t, stuck), limit: long},
		"sim":   &simulator{root: root(t), program: script(t, stuck), seeds: 10, ranges: 2, limit: long},
		"lab":   labOf(t, long, long),
	} {
		pipe := filepath.Join(t.TempDir(), "begun")
		if err := syscall.Mkfifo(pipe, 0o666); err != nil {
			t.Fatal(err)
		}
		t.Setenv("BEGUN", pipe)
		if l, ok := s.(*lab); ok {
			l.program.Env = append(l.program.Env, "BEGUN="+pipe)
		}
		ctx, cancel := context.WithCancelCause(t.Context())
		go func() {
			if _, err := os.ReadFile(pipe); err != nil { // it is under way
				t.Error(err)
			}
			cancel(gotool.Interrupted{Signal: syscall.SIGINT})
		}()
		result, err := s.try(ctx, "some-mutant")
		var interrupted gotool.Interrupted
		if !errors.As(err, &interrupted) || result.Killed {
			t.Errorf("%s: %+v, %v", name, result, err)
		}
	}
}
