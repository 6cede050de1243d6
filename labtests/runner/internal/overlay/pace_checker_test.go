package overlay

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"pontoon.dev/labrun/internal/labtree"
	"pontoon.dev/labrun/internal/overlay/internal/testlab"
)

// The lab stops the checker of histories after a second, which must come in
// virtual time, too, while the checker computes.
func TestTimePassesWhileAHistoryIsChecked(t *testing.T) {
	skipIfShort(t)
	t.Parallel()
	tree := testlab.Part(t, testlab.Write(t, 2024, false), "kv")
	models, other := filepath.Join(tree.Src, "histories"), filepath.Join(tree.Src, "histories1")
	for _, dir := range []string{models, other} {
		if err := os.Mkdir(dir, 0o777); err != nil {
			t.Fatal(err)
		}
	}
	// A package of the same name is not to be taken for it.
	testlab.Put(t, filepath.Join(other, "kv.go"), `package histories

var Other = struct{ Step func(a, b, c int) (bool, int) }{Step: func(a, b, c int) (bool, int) { return true, a }}
`)
	testlab.Put(t, filepath.Join(models, "kv.go"), `package histories

type Model struct {
	Step func(state, input, output interface{}) (bool, interface{})
}

var KV = Model{
	Step: func(state, input, output interface{}) (bool, interface{}) { return true, state },
}

var Slow = Model{Step: slow}

func slow(state, input, output interface{}) (bool, interface{}) {
	x := uint32(1)
	for i := 0; i < 1000000; i++ {
		x = x*x + 1
	}
	return x != 2, state
}
`)
	testlab.Put(t, filepath.Join(tree.Dir, "check_test.go"), `package kvraft

import (
	"testing"
	"time"

	"6.5840/histories"
)

func TestCheck4A(t *testing.T) {
	t.Parallel()
	for _, model := range []histories.Model{histories.KV, histories.Slow} {
		late := time.After(time.Second)
		for over := false; !over; {
			select {
			case <-late:
				over = true
			default:
				model.Step(nil, nil, nil)
			}
		}
	}
}
`)
	o := planWith(t, tree, Options{Trace: true})
	o.Tree.Tests = []labtree.Test{{Name: "TestCheck4A"}}
	traced(t, o)
}

// Since 2025 a Raft may have any name, and its calls are still no clients'.
func TestCallsOfARaftByAnotherName(t *testing.T) {
	t.Parallel()
	tree := testlab.Part(t, testlab.Write(t, 2025, false), "kv")
	raft := textbookOf(t, tree)
	for name, text := range raft.Sources() {
		raft.Sources()[name] = strings.NewReplacer("*Raft)", "*Peer)", "*Raft {", "*Peer {", "&Raft{", "&Peer{", "type Raft ", "type Peer ", `"Raft.`, `"Peer.`).Replace(text)
	}
	o := planWith(t, tree, Options{Raft: raft})
	if err := o.Pace(); err != nil {
		t.Fatal(err)
	}
	texts, err := o.plan.PackageIn(filepath.Join(tree.Src, "labrpc")).Edited()
	if err != nil {
		t.Fatal(err)
	}
	if text := texts["labrpc.go"]; !strings.Contains(text, `, "Peer");`) {
		t.Errorf("clients and servers are not told apart in\n%s", text)
	}
}
