package overlay

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"pontoon.dev/labrun/internal/fixture"
	"pontoon.dev/labrun/internal/gotool"
	"pontoon.dev/labrun/internal/labtree"
	"pontoon.dev/labrun/internal/overlay/internal/testlab"
	"pontoon.dev/labrun/internal/overlay/replace"
)

func plan(t *testing.T, tree *labtree.Tree) *Overlay {
	t.Helper()
	return planWith(t, tree, Options{})
}

// planWith has directories of its own.
func planWith(t *testing.T, tree *labtree.Tree, options Options) *Overlay {
	t.Helper()
	work, err := filepath.EvalSymlinks(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	options.Shim, options.Work = filepath.Join(testlab.Root(t), "go-shim"), work
	o, err := New(tree, options)
	if err != nil {
		t.Fatal(err)
	}
	return o
}

// skipIfShort leaves a test that compiles a lab tree to make test-release.
func skipIfShort(t *testing.T) {
	t.Helper()
	if testing.Short() {
		t.Skip("it compiles a lab tree: make test-release runs it")
	}
}

// goList is the environment in which go only looks at sources, so that it needs
// no Rust library.
func goList(t *testing.T, o *Overlay) (goPath string, env, flags []string) {
	t.Helper()
	goPath, err := exec.LookPath("go")
	if err != nil {
		t.Fatal(err)
	}
	return goPath, gotool.Environ(append(o.Env(), "GOTOOLCHAIN=local", "CGO_ENABLED=1")...), append(o.Flags(), "-tags=pontoon_external")
}

func TestVerifyEachYear(t *testing.T) {
	t.Parallel()
	for _, year := range fixture.Years() {
		for _, student := range []bool{false, true} {
			t.Run(fmt.Sprint(year, student), func(t *testing.T) {
				tree := testlab.Write(t, year, student)
				o := plan(t, tree)
				if err := o.Write(); err != nil {
					t.Fatal(err)
				}
				goPath, env, flags := goList(t, o)
				pkg, err := o.Verify(context.Background(), goPath, env, flags)
				if err != nil || !strings.HasSuffix("/"+pkg, "/"+filepath.Base(tree.Raft)) || !strings.HasPrefix(pkg, tree.Module) {
					t.Errorf("got %q, %v", pkg, err)
				}
			})
		}
	}
}

// Keys that match nothing are ignored by go without a word, and the student's
// own Raft would be tested.
func TestVerifyRefusesAnOverlayWithoutEffect(t *testing.T) {
	t.Parallel()
	tree := testlab.Write(t, 2023, false)
	link := filepath.Join(t.TempDir(), "link")
	if err := os.Symlink(tree.Raft, link); err != nil {
		t.Fatal(err)
	}
	o := plan(t, tree)
	o.plan.Tested.Dir = link
	if err := o.Write(); err != nil {
		t.Fatal(err)
	}
	o.plan.Tested.Dir = tree.Raft
	goPath, env, flags := goList(t, o)
	if _, err := o.Verify(context.Background(), goPath, env, flags); err == nil || !strings.Contains(err.Error(), "the overlay had no effect") {
		t.Errorf("got %v", err)
	}
}

func TestVerifyRefusesOtherFiles(t *testing.T) {
	t.Parallel()
	tree := testlab.Write(t, 2023, false)
	o := plan(t, tree)
	if err := o.Write(); err != nil {
		t.Fatal(err)
	}
	testlab.Put(t, filepath.Join(tree.Raft, "late.go"), "package raft\n")
	goPath, env, flags := goList(t, o)
	if _, err := o.Verify(context.Background(), goPath, env, flags); err == nil || !strings.Contains(err.Error(), "late.go") {
		t.Errorf("got %v", err)
	}
	o.plan.Tested.Hidden = []string{"gone.go"}
	if _, err := o.Verify(context.Background(), goPath, env, flags); err == nil || !strings.Contains(err.Error(), "gone.go") {
		t.Errorf("got %v", err)
	}
}

// A Raft in another language has its Go side in files that import "C".
func TestVerifyRaftWithC(t *testing.T) {
	t.Parallel()
	tree := testlab.Write(t, 2023, true)
	testlab.Put(t, filepath.Join(tree.Raft, "core.go"), "package raft\n\n// int quorum(int n) { return n / 2 + 1; }\nimport \"C\"\n\nfunc quorum(n int) int { return int(C.quorum(C.int(n))) }\n")
	raft, err := replace.FindRaft("own", tree)
	if err != nil {
		t.Fatal(err)
	}
	o := planWith(t, tree, Options{Raft: raft})
	if err := o.Write(); err != nil {
		t.Fatal(err)
	}
	goPath, env, flags := goList(t, o)
	if _, err := o.Verify(context.Background(), goPath, env, flags); err != nil {
		t.Error(err)
	}
}

func TestAddRefusesAnExistingName(t *testing.T) {
	t.Parallel()
	tree := testlab.Write(t, 2023, false)
	o := plan(t, tree)
	if err := o.Add("extra_test.go", "package raft\n"); err != nil {
		t.Error(err)
	}
	testlab.Put(t, filepath.Join(tree.Raft, "taken_test.go"), "package raft\n")
	if err := o.Add("taken_test.go", "package raft\n"); err == nil {
		t.Error("a file of the tree was replaced")
	}
}

// The lab keeps the settings of GODEBUG that its own go line gives it.
func TestWorkspaceKeepsGodebug(t *testing.T) {
	t.Parallel()
	for _, line := range []string{"go 1.15", "go 1.21.3", "go 1.24", ""} {
		tree := testlab.Write(t, 2023, false)
		testlab.Put(t, filepath.Join(tree.Src, "go.mod"), "module 6.5840\n\n"+line+"\n")
		tree = testlab.Find(t, tree.Src)
		o := plan(t, tree)
		if err := o.Write(); err != nil {
			t.Fatal(err)
		}
		goPath, env, flags := goList(t, o)
		defaults := func(env []string, flags ...string) string {
			args := append([]string{"list", "-test", "-f", "{{if .ForTest}}{{else}}{{.DefaultGODEBUG}}{{end}}"}, flags...)
			cmd := exec.Command(goPath, args...)
			cmd.Dir, cmd.Env = tree.Raft, append(env, "PWD="+tree.Raft)
			out, err := cmd.CombinedOutput()
			if err != nil {
				t.Fatalf("%q: %v\n%s", line, err, out)
			}
			return strings.TrimSpace(string(out))
		}
		alone := defaults(gotool.Environ("GOWORK=off", "GOFLAGS=", "GO111MODULE=on", "GOTOOLCHAIN=local"))
		if joined := defaults(env, flags...); joined != alone {
			t.Errorf("%q: GODEBUG with Pontoon\n%s\nalone\n%s", line, joined, alone)
		}
	}
}

func TestWriteQuotesPaths(t *testing.T) {
	t.Parallel()
	dir := filepath.Join(t.TempDir(), "my labs")
	if err := fixture.Write(testlab.Root(t), 2022, dir); err != nil {
		t.Fatal(err)
	}
	o := plan(t, testlab.Find(t, dir))
	if err := o.Write(); err != nil {
		t.Fatal(err)
	}
	text, err := os.ReadFile(o.jsonFile())
	if err != nil {
		t.Fatal(err)
	}
	var written struct{ Replace map[string]string }
	if err := json.Unmarshal(text, &written); err != nil {
		t.Fatal(err)
	}
	if written.Replace[filepath.Join(o.Tree.Raft, "raft.go")] == "" {
		t.Errorf("no raft.go in %s", text)
	}
	goPath, env, flags := goList(t, o)
	if _, err := o.Verify(context.Background(), goPath, env, flags); err != nil {
		t.Error(err)
	}
}

// Of a package that the tree lacks, the word is where to put it back.
func TestVerifyMissingPackage(t *testing.T) {
	t.Parallel()
	tree := testlab.Part(t, testlab.Write(t, 2025, true), "kv")
	missing := filepath.Join(tree.Src, "kvtest1")
	if err := os.RemoveAll(missing); err != nil {
		t.Fatal(err)
	}
	o := plan(t, tree)
	if err := o.Write(); err != nil {
		t.Fatal(err)
	}
	goPath, env, flags := goList(t, o)
	if _, err := o.Verify(context.Background(), goPath, env, flags); err == nil || !strings.HasSuffix(err.Error(), "needs: restore "+missing) {
		t.Errorf("got %v", err)
	}
}

func TestAdapterSetsPersisterCopies(t *testing.T) {
	o, err := New(testlab.Write(t, 2023, false), Options{Shim: filepath.Join(testlab.Root(t), "go-shim")})
	if err != nil {
		t.Fatal(err)
	}
	if adapter := o.plan.Tested.Texts["raft.go"]; !strings.Contains(adapter, "PersisterCopies") {
		t.Errorf("the option is missing from:\n%s", adapter)
	}
}
