package main

import (
	"errors"
	"path/filepath"
	"strings"
	"testing"

	"pontoon.dev/go-shim/trace"

	"pontoon.dev/labrun/internal/fixture"
	"pontoon.dev/labrun/internal/labtree"
	"pontoon.dev/labrun/internal/overlay"
)

func TestEachDriftKeepsEveryInstrument(t *testing.T) {
	for _, drift := range fixture.Drifts {
		t.Run(drift.Name, func(t *testing.T) {
			dir := t.TempDir()
			if err := errors.Join(fixture.Write(root(t), 2026, dir), drift.Apply(dir)); err != nil {
				t.Fatal(err)
			}
			tree, err := labtree.Find(dir)
			if err != nil || tree.Year != 2026 || len(tree.Harness) != 4 {
				t.Fatalf("%+v, %v", tree, err)
			}
			lock, err := tree.For("lock") // its programs are named in another package
			if err != nil {
				t.Fatal(err)
			}
			for _, tree := range append(lock, tree) {
				o, err := overlay.New(tree, overlay.Options{Shim: filepath.Join(root(t), "go-shim"), Trace: true, OneProcess: true})
				if err != nil {
					t.Fatal(err)
				}
				if err := errors.Join(o.Pace(), o.JoinProcesses()); err != nil || o.Untraced != nil || o.Broken != nil {
					t.Errorf("package %s: %v; %v %v", tree.Package, err, o.Untraced, o.Broken)
				}
			}
		})
	}
}

func TestTreeWithAllDriftsRuns(t *testing.T) {
	l, dir := newLab(t, 2026, func(dir string) (err error) {
		for _, drift := range fixture.Drifts {
			err = errors.Join(err, drift.Apply(dir))
		}
		return err
	}), t.TempDir()
	code, out, words := l.run(nil, "-verify", "-trace", dir)
	if code != 0 || !strings.Contains(out, "3 of 3 runs repeated exactly") || strings.Count(words, "labrun: ") > 2 {
		t.Fatalf("exit code %d\n%s%s", code, out, words)
	}
	if missing := missingKinds(t, keptTraces(t, dir), trace.Handle, trace.Link, trace.Kill); missing != nil {
		t.Errorf("there is no event of %v", missing)
	}
	if code, out, words := l.run(nil, "-real", "3A"); code != 0 {
		t.Errorf("-real: exit code %d\n%s%s", code, out, words)
	}
}

func TestInstrumentThatDoesNotFitIsSwitchedOffAlone(t *testing.T) {
	for line, texts := range map[string][]string{
		"traces do not record partitions": {".Enable(", ".Plug(", ") Enable(", ") Plug("},
		"the servers run as processes, in real time, because the harness does not build in one process: ": {
			"\tp.cmd.Stdout,", "\tp.cmd.ExtraFiles = nil\n\tp.cmd.Stdout,",
		},
	} {
		l := newLab(t, 2026, func(dir string) error {
			textbookRaft(t, 2026, filepath.Join(dir, "src", "raft1"))
			return fixture.Drift{Texts: texts}.Apply(dir)
		})
		code, out, words := l.run(nil, "-impl", "own", "3A")
		notices, _, _ := strings.Cut(words, "labrun: running 1 test of raft1 with plain go test")
		if code != 0 || strings.Count(notices, "\n") != 2 || !strings.Contains(words, line) {
			t.Errorf("%s: exit code %d\n%s%s", line, code, out, words)
		}
	}
}
