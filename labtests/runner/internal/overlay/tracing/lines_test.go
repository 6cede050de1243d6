package tracing

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"pontoon.dev/labrun/internal/gotool"
	"pontoon.dev/labrun/internal/labtree"
	"pontoon.dev/labrun/internal/overlay/internal/testlab"
	"pontoon.dev/labrun/internal/overlay/rewrite"
)

// everyStatement has the statements around which it is hard to insert a call.
const everyStatement = `package raft

import "time"

const Follower = iota

type flag bool
type ApplyMsg struct{ CommandIndex int }
type box[T any] struct{ v T }
type Raft struct {
	status, kind, lastApplied int
	seen                      map[int]int
	log                       []struct{ Term int }
	applyCh                   chan ApplyMsg
}

func (b *box[T]) Set(v T) { b.v = v }
func decode(*int) flag    { return true }

func expired(start time.Time, timeout time.Duration) bool {
	if time.Since(start) > timeout {
		return true
	}
	return false
}

func (rf *Raft) Vote(args *ApplyMsg, reply *flag) {
	if args.CommandIndex < rf.lastApplied || // stale
		rf.seen[0] > 0 {
		return
	}
	if args.CommandIndex > 7 {
		rf.kind = 1
		copy(rf.log, rf.log[1:])
	}
}

func (rf *Raft) apply(done chan bool) int {
outer:
	for ; rf.lastApplied < 3; rf.lastApplied++ {rf.seen[0]++
	inner:
		select {
		case rf.applyCh <- ApplyMsg{CommandIndex: 1}:
			continue outer
		case <-done:
			break inner
		}
	}
	if decode(&rf.status) {
	} else if rf.status++; decode(&rf.status) {
	}
	if rf.lastApplied++; rf.kind == Follower {
		goto last
	}
last:
	for ; ; rf.lastApplied++ {}
}
`

func TestLineEditsCompile(t *testing.T) {
	t.Parallel()
	for raft, wants := range map[bool][]string{
		true: {
			"rf.lastApplied++ {pontoonlines.Before(rf); ", "}; pontoonlines.Before(rf)\n", "pontoonlines.Before(rf); if rf.lastApplied++; pontoonlines.Condition(",
			"pontoonlines.Deliver(rf.applyCh, ApplyMsg{", `RoleField("kind")`,
			"if pontoonlines.Guard(( args.CommandIndex < rf.lastApplied", "if args.CommandIndex > 7 {",
			"copy(rf.log, rf.log[1:]); pontoonlines.After(rf)", `Assign("rf.log")`,
		},
		false: {`pontoonlines.Assign("rf.seen[0]"); rf.seen[0]++`, `Assign("b.v")`},
	} {
		dir := t.TempDir()
		write := func(name, text string) {
			if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o666); err != nil {
				t.Fatal(err)
			}
		}
		write("raft.go", everyStatement)
		f := &rewrite.Files{Dir: dir, Name: "raft", Kept: []string{"raft.go"}}
		(&lineEditor{parsed: parse(f, new(labtree.Tree)), name: "raft.go", text: []byte(everyStatement), raft: raft}).editFile()
		texts, err := f.Edited()
		if err != nil {
			t.Fatal(err)
		}
		for _, want := range wants {
			if !strings.Contains(texts["raft.go"], want) {
				t.Errorf("no %q in:\n%s", want, texts["raft.go"])
			}
		}
		write("raft.go", texts["raft.go"])
		write("go.mod", "module lab\n\ngo 1.18\n")
		for _, args := range [][]string{{"work", "init", ".", filepath.Join(testlab.Root(t), "go-shim"), filepath.Join(testlab.Root(t), "labtests", "inject")}, {"build", "-buildvcs=false", "."}} {
			cmd := exec.Command("go", args...)
			cmd.Dir, cmd.Env = dir, gotool.Environ("GOFLAGS=", "GO111MODULE=on", "GOWORK="+filepath.Join(dir, "go.work"))
			if out, err := cmd.CombinedOutput(); err != nil {
				t.Fatalf("%v: %v\n%s\n%s", args, err, out, texts["raft.go"])
			}
		}
	}
}
