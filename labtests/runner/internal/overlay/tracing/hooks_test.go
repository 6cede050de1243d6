package tracing

import (
	"go/types"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"pontoon.dev/labrun/internal/gotool"
	"pontoon.dev/labrun/internal/labtree"
	"pontoon.dev/labrun/internal/overlay/internal/testlab"
	"pontoon.dev/labrun/internal/overlay/rewrite"
)

// everyHook has each construct that tracing instruments.
const everyHook = `package raft

import (
	stdlog "log"
	"reflect"
	"testing"
)

type ClientEnd struct{}
type Network struct{}
type Persister struct{}
type ApplyMsg struct{}
type Raft struct{}
type request struct{ method label }
type label string

func (e *ClientEnd) Call(method string, args, reply interface{}) (ok bool) { return }
func (n *Network) MakeEnd(name interface{}) (e *ClientEnd)                 { return }
func (n *Network) Connect(name, server interface{})                        {}
func (n *Network) Enable(name interface{}, on bool)                        {}

func dispatch(method reflect.Method, req request, args []reflect.Value) {
	string := 0
	_ = string
	method.Func.Call(args)
}

func Build(applyCh chan ApplyMsg, peers []*ClientEnd, me int, p *Persister, options ...label) (rf *Raft, ok bool) { return }

func (rf *Raft) Start(command interface{}) (index, term int, leader bool) { return }
func (rf *Raft) GetState() (term int, leader bool)                        { return }
func (rf *Raft) Kill()                                                    {}

func check(t *testing.T, applyCh chan ApplyMsg) {
	for m := range applyCh {
		t.Fatal(m)
		stdlog.Fatalf("%v", m)
	}
}
`

func TestHooksCompileWhateverThePackageDeclares(t *testing.T) {
	t.Parallel()
	source := everyHook
	for _, name := range append(types.Universe.Names(), "hook", "trace", "time", "log", "fmt", "self", "p0", "r0") {
		if !slices.Contains([]string{"int", "bool", "string"}, name) { // the lab's interface needs these
			source += "var " + name + " struct{}\n"
		}
	}
	dir := t.TempDir()
	write := func(name, text string) {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o666); err != nil {
			t.Fatal(err)
		}
	}
	write("raft.go", source)
	f := &rewrite.Files{Dir: dir, Name: "raft", Kept: []string{"raft.go"}}
	tree := new(labtree.Tree)
	if !parse(f, tree).traceRaft(Options{Label: "a Raft"}) {
		t.Fatal("the constructor is not found")
	}
	untraced := parse(f, tree).traceNetwork(false, false)
	parse(f, tree).traceHarness("a Raft")
	f.Parse().ImportWhereUsed(hooked, HookPackage)
	texts, err := f.Edited()
	if err != nil || len(untraced) > 0 {
		t.Fatal(err, untraced)
	}
	for _, want := range []string{".Make(", ".Handle(", ".Receive(", ".Exitf("} {
		if !strings.Contains(texts["raft.go"], want) {
			t.Errorf("no %s in the instrumented file", want)
		}
	}
	write("raft.go", texts["raft.go"])
	write("go.mod", "module lab\n\ngo 1.12\n")
	work := exec.Command("go", "work", "init", ".", filepath.Join(testlab.Root(t), "go-shim"), filepath.Join(testlab.Root(t), "labtests", "inject"))
	build := exec.Command("go", "build", "-buildvcs=false", ".")
	for _, cmd := range []*exec.Cmd{work, build} {
		cmd.Dir, cmd.Env = dir, gotool.Environ("GOFLAGS=", "GO111MODULE=on", "GOWORK="+filepath.Join(dir, "go.work"))
		if out, err := cmd.CombinedOutput(); err != nil {
			t.Fatalf("%v: %v\n%s\n%s", cmd.Args, err, out, texts["raft.go"])
		}
	}
}
