package workspace

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"pontoon.dev/labrun/internal/labtree"
	"pontoon.dev/labrun/internal/overlay/internal/testlab"
)

// write returns the environment for a tree that imports the shim.
func write(t *testing.T, tree *labtree.Tree, work string) []string {
	t.Helper()
	env, err := Write(tree, filepath.Join(testlab.Root(t), "go-shim"), work, []string{ShimModule + "/lab"})
	if err != nil {
		t.Fatal(err)
	}
	first := filepath.SplitList(strings.TrimPrefix(env[0], "GOPATH="))[0]
	if _, err := os.Stat(filepath.Join(first, "src", ShimModule, "go.mod")); err != nil {
		t.Fatal(err)
	}
	return env
}

func TestGopathCanBeWrittenAgain(t *testing.T) {
	tree, work := testlab.Write(t, 2018, false), t.TempDir()
	for _, cache := range []string{t.TempDir(), os.DevNull} {
		t.Setenv("XDG_CACHE_HOME", cache)
		if first, second := write(t, tree, work), write(t, tree, work); !slices.Equal(first, second) {
			t.Errorf("first write: %q, second write: %q", first, second)
		}
	}
}

// Another GOPATH in each run would make go compile the shim each time.
func TestGopathIsTheSameInEveryRun(t *testing.T) {
	tree := testlab.Write(t, 2018, false)
	t.Setenv("XDG_CACHE_HOME", t.TempDir())
	if first, second := write(t, tree, t.TempDir()), write(t, tree, t.TempDir()); !slices.Equal(first, second) {
		t.Errorf("first run: %q, second run: %q", first, second)
	}
}
