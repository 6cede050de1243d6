package replace

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"pontoon.dev/labrun/internal/overlay/internal/testlab"
)

const strayMethods = `
func (rf *Raft) caller() int { return rf.inner() }
func (rf *Raft) inner() int {
	return bytes.MinRead + dice.IntN(2) + rf.currentTerm
}
func (rf *Raft) Snapshot(index int, snapshot []byte) {}
func (rf *Raft) unused() (e Entry) { return }
func (m ApplyMsg) term() int { return m.OwnTerm }
func (rf *Raft) leads() bool { _, is := rf.GetState(); return is }
`

func TestStudentMethodsInHarnessFilesAreLeftOut(t *testing.T) {
	for _, name := range []string{"persister.go", "config.go", "test_test.go"} {
		tree := testlab.Write(t, 2023, false)
		original, err := os.ReadFile(filepath.Join(tree.Raft, name))
		if err != nil {
			t.Fatal(err)
		}
		const imports = "package raft\nimport \"bytes\"\nimport dice \"math/rand/v2\"\n"
		text := strings.Replace(string(original), "package raft\n", imports, 1) + strayMethods
		testlab.Put(t, filepath.Join(tree.Raft, name), text)

		o := plan(t, tree)
		if len(o.Tested.Broken) > 0 || len(o.Tree.Tests) != len(tree.Tests) {
			t.Errorf("%s: %d of %d tests remain: %v", name, len(o.Tree.Tests), len(tree.Tests), o.Tested.Broken)
		}
		got := o.Tested.Texts[name]
		for part, want := range map[string]bool{
			"caller()": false, "inner()": false, "Raft) Snapshot": false, "unused()": false, "OwnTerm": false,
			"leads()": true, `import _ "bytes"`: true, `import _ "math/rand/v2"`: true,
		} {
			if strings.Contains(got, part) != want {
				t.Errorf("%s has %s: got %v, want %v", name, part, !want, want)
			}
		}
		if strings.Count(got, "\n") != strings.Count(text, "\n") {
			t.Errorf("%s: the line numbers have changed", name)
		}
		attached, err := NewReplacement(tree, nil, false)
		if err != nil || !slices.Contains(attached.Replaced[0].Disabled, name) {
			t.Errorf("labrun attach would not disable %s: %v", name, err)
		}
	}
}
