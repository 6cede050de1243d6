package replace

import (
	"go/format"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"pontoon.dev/labrun/internal/overlay/internal/testlab"
	"pontoon.dev/labrun/internal/overlay/rewrite"
)

const bundledPreface = `// This file is the drop-in: it puts Pontoon behind the lab's interface. Run make build in the
// repository's root, and then go test here. labrun generates the same code for other checkouts.
//
// To write your own Raft, start from the skeleton: cp raft.go.skeleton raft.go
// Do that first in a copy of these labs, where go does not find Pontoon.

`

var (
	prefixedName  = regexp.MustCompile(`\b` + rewrite.Prefix + `(\w)`)
	prefixedAlias = regexp.MustCompile(`(?m)^\t(io|lab|labgob|labrpc|raftapi) "`)
)

// withPlainImports removes the prefix that keeps the adapter's imports apart from a student's names.
func withPlainImports(adapter string) ([]byte, error) {
	adapter = prefixedName.ReplaceAllString(adapter, "$1")
	return format.Source([]byte(prefixedAlias.ReplaceAllString(adapter, "\t\"")))
}

func TestBundledAdaptersAreWhatLabrunGenerates(t *testing.T) {
	for _, dir := range []string{"raft", "raft1"} {
		tree := testlab.Find(t, filepath.Join(testlab.Root(t), "labtests", "src", dir))
		want, err := withPlainImports(bundledPreface + plan(t, tree).Tested.Texts["raft.go"])
		if err != nil {
			t.Fatal(err)
		}
		file := filepath.Join(tree.Raft, "raft.go")
		if os.Getenv("UPDATE_ADAPTER") != "" {
			testlab.Put(t, file, string(want))
		}
		if got, err := os.ReadFile(file); err != nil || string(got) != string(want) {
			t.Errorf("%s differs from the template (%v): run this test with UPDATE_ADAPTER=1", file, err)
		}
	}
}

func TestOwnRaftOfBundledLabsIsTheSkeleton(t *testing.T) {
	tree := testlab.Find(t, filepath.Join(testlab.Root(t), "labtests", "src", "raft"))
	if tree.Written() {
		t.Error("the adapter counts as a student's solution")
	}
	for _, impl := range []string{Own, tree.Raft} {
		raft, err := FindRaft(impl, tree)
		if err != nil {
			t.Fatal(err)
		}
		p, err := Plan(tree, raft, nil)
		if err != nil {
			t.Fatal(err)
		}
		if text, _ := p.Tested.Read("raft.go"); !strings.Contains(string(text), "Your code here") {
			t.Errorf("-impl %s compiles this raft.go:\n%s", impl, text)
		}
	}
}
