package overlay

import (
	"context"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"pontoon.dev/go-shim/trace"

	"pontoon.dev/labrun/internal/gotool"
	"pontoon.dev/labrun/internal/labtree"
	"pontoon.dev/labrun/internal/overlay/internal/testlab"
	"pontoon.dev/labrun/internal/overlay/replace"
	"pontoon.dev/labrun/internal/virtual"
)

// textbookOf is labrun bench's Raft as a student of the tree's year would have it.
func textbookOf(t *testing.T, tree *labtree.Tree) replace.Raft {
	t.Helper()
	paths, err := filepath.Glob("../textbook/_raft/*.go")
	if err != nil || len(paths) == 0 {
		t.Fatal(paths, err)
	}
	texts := map[string]string{}
	for _, path := range paths {
		name := filepath.Base(path)
		if name == "api_classic.go" && tree.Year >= 2025 || name == "api_tester1.go" && tree.Year < 2025 {
			continue
		}
		text, err := os.ReadFile(path)
		if err != nil {
			t.Fatal(err)
		}
		imports := `"`
		if tree.Import != "" {
			imports += tree.Import + "/"
		}
		texts[name] = strings.ReplaceAll(string(text), `"6.5840/`, imports)
	}
	texts["more.go"] = otherMethods
	return replace.RaftOfFiles("the textbook", texts)
}

// otherMethods are named as Raft's and time's, and of another kind.
const otherMethods = `package raft

type stage struct{}

func (s *stage) Start(name string) (string, error, bool) { return name, nil, true }
func (s *stage) GetState() (string, error) { return "", nil }
func (s *stage) CondInstallSnapshot(a, b, c string) error { return nil }
func (s *stage) Nanosecond() uint8 { return 0 }

var _ uint8 = (&stage{}).Nanosecond()
`

// tracedTest is one test that was run.
type tracedTest struct {
	*trace.Trace
	output string
}

// traced runs the tests of a tree in virtual time, which must pass, and returns
// the trace of each.
func traced(t *testing.T, o *Overlay, flags ...string) map[string]tracedTest {
	t.Helper()
	return tracedTo(t, o, "pass", flags...)
}

// tracedTo is traced with another end than to pass.
func tracedTo(t *testing.T, o *Overlay, how string, flags ...string) map[string]tracedTest {
	t.Helper()
	var names []string
	for _, test := range o.Tree.Tests {
		names = append(names, test.Name)
	}
	entry, err := virtual.Entry(o.Name, names)
	if err == nil {
		err = o.Add(virtual.EntryName, entry)
	}
	if err == nil {
		err = o.Pace()
	}
	if err == nil {
		err = o.Write()
	}
	if err != nil {
		t.Fatal(err)
	}
	goPath, err := exec.LookPath("go")
	if err != nil {
		t.Fatal(err)
	}
	env := gotool.Environ(append(o.Env(), "GOTOOLCHAIN=local")...)
	flags = append(o.Flags(), flags...)
	ctx := context.Background()
	if _, err := o.Verify(ctx, goPath, env, flags); err != nil {
		t.Fatal(err)
	}
	program, err := virtual.Compile(ctx, virtual.Job{
		Go: goPath, Dir: o.Dir, Env: env, Flags: flags, Work: o.Work,
		Tests: names, Jobs: 2, Wall: 5 * time.Minute, Limit: 10 * time.Minute, Out: io.Discard, Err: os.Stderr,
	})
	if err != nil {
		t.Fatal(err)
	}
	dir := t.TempDir()
	outputs := map[string]string{}
	program.Run(ctx, []string{trace.DirEnv + "=" + dir}, func(e virtual.Outcome) bool {
		if e.How() != how {
			t.Errorf("%s: %s, %s\n%s", e.Test, e.How(), e.Why(), e.Output)
		}
		outputs[e.Test] = string(e.Output)
		return true
	})
	files, err := filepath.Glob(filepath.Join(dir, "*"+trace.Extension))
	if err != nil || len(files) != len(names) {
		t.Fatalf("%d tests left %d traces (%v)", len(names), len(files), err)
	}
	traces := map[string]tracedTest{}
	for _, file := range files {
		tr, err := trace.Read(file)
		if err != nil {
			t.Fatal(err)
		}
		for _, e := range tr.Events {
			if e.Kind == trace.TestStart {
				traces[e.Text] = tracedTest{tr, outputs[e.Text]}
			}
		}
	}
	return traces
}

func counts(tr tracedTest) map[trace.Kind]int {
	n := map[trace.Kind]int{}
	for _, e := range tr.Events {
		n[e.Kind]++
	}
	return n
}

// In every year a trace says who was made, what was sent and received.
func TestTraceEachYear(t *testing.T) {
	t.Parallel()
	for _, year := range []int{2018, 2020, 2021, 2022, 2023, 2024, 2025} {
		t.Run(fmt.Sprint(year), func(t *testing.T) {
			if year != 2024 {
				skipIfShort(t)
			}
			t.Parallel()
			tree := testlab.Write(t, year, false)
			o := planWith(t, tree, Options{Raft: textbookOf(t, tree), Trace: true})
			if len(o.Untraced) > 0 {
				t.Errorf("not traced: %q", o.Untraced)
			}
			traces := traced(t, o)
			all, called := map[trace.Kind]int{}, map[string]int{}
			for _, test := range o.Tree.Tests {
				tr := traces[test.Name]
				if tr.Trace == nil {
					t.Errorf("%s has no trace", test.Name)
					continue
				}
				n := counts(tr)
				for kind := range n {
					all[kind] += n[kind]
				}
				if first := tr.Events[0]; first.Kind != trace.Run || first.Index != 3 || first.Text != "the Raft of the textbook" || tr.Events[1].Kind != trace.TestStart {
					t.Errorf("%s begins with %+v", test.Name, first)
				}
				if n[trace.TestEnd] != 1 || n[trace.Failure] != 0 || !endsWell(tr) {
					t.Errorf("%s does not end well", test.Name)
				}
				methods := map[string]int{}
				for _, e := range open(tr, methods) {
					t.Errorf("%s: %s of server %d has not returned", test.Name, e.Text, e.Server)
				}
				for _, method := range []string{"Start", "GetState", "Snapshot", "Kill"} {
					called[method] += methods[method]
				}
			}
			for _, kind := range []trace.Kind{trace.Make, trace.Kill, trace.Link, trace.Propose, trace.State, trace.Receive, trace.Send, trace.Handle, trace.Reply, trace.Return, trace.Lost, trace.Save} {
				if all[kind] < 3 {
					t.Errorf("%d events of kind %v", all[kind], kind)
				}
			}
			for method, times := range called {
				if times < 1 {
					t.Errorf("%s is not seen called", method)
				}
			}
		})
	}
}

// open are the calls of a Raft's methods that have not returned; methods counts
// all.
func open(tr tracedTest, methods map[string]int) map[string]trace.Event {
	calls := map[string]trace.Event{}
	for _, e := range tr.Events {
		key := fmt.Sprint(e.Server, " ", e.Last)
		switch e.Kind {
		case trace.Enter:
			methods[e.Text]++
			calls[key] = e
		case trace.Leave, trace.Propose, trace.State:
			delete(calls, key)
		}
	}
	return calls
}

func endsWell(tr tracedTest) bool {
	for _, e := range tr.Events {
		if e.Kind == trace.TestEnd {
			return e.Flag
		}
	}
	return false
}

// changed is the textbook with one statement of raft.go changed.
func changed(t *testing.T, tree *labtree.Tree, old, new string) replace.Raft {
	t.Helper()
	raft := textbookOf(t, tree)
	if !strings.Contains(raft.Sources()["raft.go"], old) {
		t.Fatalf("raft.go does not have %q any more", old)
	}
	raft.Sources()["raft.go"] = strings.Replace(raft.Sources()["raft.go"], old, new, 1)
	return raft
}

// What a test finds wrong is told before its end: by the test, by the tester's
// own Fatalf since 2025, and by the harness as it ends the process.
func TestTraceOfFailures(t *testing.T) {
	skipIfShort(t)
	t.Parallel()
	for _, c := range []struct {
		year int
		how  string
		raft func(tree *labtree.Tree) replace.Raft
		want string
	}{
		{2017, "fail", func(tree *labtree.Tree) replace.Raft {
			own, _ := replace.FindRaft(replace.Own, tree)
			return own
		}, "no connected server became leader"},
		{2025, "fail", func(tree *labtree.Tree) replace.Raft {
			return changed(t, tree, "GetState() (int, bool) {", "GetState() (int, bool) {\nif rf != nil {\nreturn 0, false\n}\n")
		}, "no connected server became leader"},
		{2024, "exit", func(tree *labtree.Tree) replace.Raft {
			return changed(t, tree, "case rf.applyCh <- m:", "case rf.applyCh <- ApplyMsg{CommandValid: true, Command: rf.me, CommandIndex: m.CommandIndex}:")
		}, "apply error"},
	} {
		t.Run(fmt.Sprint(c.year), func(t *testing.T) {
			t.Parallel()
			tree := testlab.Write(t, c.year, false)
			tree.Tests = tree.Tests[:2][map[string]int{"fail": 0, "exit": 1}[c.how]:][:1]
			o := planWith(t, tree, Options{Raft: c.raft(tree), Trace: true})
			for name, test := range tracedTo(t, o, c.how) {
				failure := ""
				for _, e := range test.Events {
					switch e.Kind {
					case trace.Failure:
						failure += e.Text + "\n"
					case trace.TestEnd:
						if e.Flag || !strings.Contains(failure, c.want) {
							t.Errorf("%s: passed %v, failures %q, and the output is\n%s", name, e.Flag, failure, test.output)
						}
					}
				}
				if counts(test)[trace.TestEnd] != 1 {
					t.Errorf("%s has no end", name)
				}
			}
		})
	}
}

// With the race detector nothing of it is noticed.
func TestTraceWithoutRaces(t *testing.T) {
	t.Parallel()
	skipIfShort(t)
	tree := testlab.Write(t, 2022, false)
	o := planWith(t, tree, Options{Raft: textbookOf(t, tree), Trace: true})
	traced(t, o, "-race")
}
