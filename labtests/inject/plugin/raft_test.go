package plugin

import (
	"bytes"
	"cmp"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"pontoon.dev/go-shim/trace"
)

type persister struct{ state, snapshot []byte }

func (p *persister) ReadRaftState() []byte       { return p.state }
func (p *persister) ReadSnapshot() []byte        { return p.snapshot }
func (p *persister) RaftStateSize() int          { return len(p.state) }
func (p *persister) Save(state, snapshot []byte) { p.state, p.snapshot = state, snapshot }

// A process has one library and ends with its fault, so each case runs in a child.
func TestMain(m *testing.M) {
	library := os.Getenv("TEST_LIBRARY")
	if library == "" {
		os.Exit(m.Run())
	}
	saved, applied := &persister{}, make(chan ApplyMsg, 2)
	var savedAtSend string
	rf := Make(library, Options{
		Servers: 3, Me: 2, Persister: saved,
		Call:    func(int, string, []byte, *[]byte) bool { savedAtSend = string(saved.state); return false },
		Deliver: func(m ApplyMsg, _ <-chan struct{}) bool { applied <- m; return true },
	})
	fmt.Println(rf.Start(os.Args[1]))
	fmt.Printf("applied %v, saved %s and %s\n", (<-applied).Command, saved.state, saved.snapshot)
	if os.Args[1] == "send" {
		lost := string((<-applied).Snapshot)
		fmt.Printf("lost %s, %s\n", lost, savedAtSend)
	}
	rf.Kill()
	rf.Kill()
	rf.send(0, nil) // step aborts after kill
	rf.Step([]byte{0}, new([]byte))
	fmt.Println(rf.Start(os.Args[1]))
	defer func() { fmt.Println(recover()) }()
	fmt.Println((*persister)(nil).RaftStateSize())
}

func compile(t testing.TB, flags ...string) string {
	t.Helper()
	library := filepath.Join(t.TempDir(), "libfaulty.so")
	args := append([]string{"-shared", "-fPIC", "-pthread", "-I../internal/pluginabi", "-o", library, "testdata/faulty.c"}, flags...)
	if output, err := exec.Command(cmp.Or(os.Getenv("CC"), "cc"), args...).CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, output)
	}
	return library
}

// run starts a command in a child that captures the library's output, as a seeded run does.
func run(library, command string) (string, int) {
	cmd := exec.Command(os.Args[0], command)
	cmd.Env = append(os.Environ(), "TEST_LIBRARY="+library, trace.SeedEnv+"=1")
	output, _ := cmd.CombinedOutput()
	return string(output), cmd.ProcessState.ExitCode()
}

func TestCallbacksTakeEffectAndGoKeepsItsSignals(t *testing.T) {
	library := compile(t)
	for command, want := range map[string]string{
		"save":  "1 4 true\napplied save, saved new and snapshot\n",
		"send":  "1 4 true\napplied send, saved saved and \nlost a, saved\n",
		"print": "to stdout\nto stderr\n1 4 true\napplied print, saved  and \n",
	} {
		want += "-1 4 false\nruntime error: invalid memory address or nil pointer dereference\n"
		if got, code := run(library, command); got != want || code != 0 {
			t.Errorf("%s: exit code %d, output:\n%swant:\n%s", command, code, got, want)
		}
	}
}

func TestEachFaultGetsOneMessage(t *testing.T) {
	library := compile(t)
	for fault, want := range map[string]string{
		"crash":    "a stack overflow) in start of server 2\n",
		"overflow": "a stack overflow) in start of server 2\n",
		"abort":    "last words\n\npanic: libfaulty.so aborted in start of server 2\n",
		"exit":     "ended the process in start of server 2\n",
		"sleep":    "is stuck in start of server 2: ",
		"flood":    "to the host in start of server 2: look for an endless loop\n",
		"thread":   "started a thread in start of server 2: ",
		"fail":     "failed in start of server 2: first\nsecond\n",
		"peer":     "a server that does not exist in start of server 2",
		"reply":    "replied without a request, or twice in start of server 2\n",
		"no-op":    "applied 0 bytes at index 1 of server 2 ",
	} {
		got, code := run(library, fault)
		if code != 2 || !strings.Contains(got, want) || strings.Count(got, "panic: libfaulty.so ") != 1 || strings.Contains(got, "goroutine") {
			t.Errorf("%s: exit code %d, output:\n%swant: %s", fault, code, got, want)
		}
	}
}

func TestIncompleteLibrariesAreRejected(t *testing.T) {
	for library, want := range map[string]string{
		compile(t, "-Dpontoon_lab=other"): " does not export the symbol pontoon_lab",
		compile(t, "-DVERSION=2"):         " has version 2 of the interface pontoon_lab, but this labrun has version 1",
		compile(t, "-DTICK=NULL"):         " does not implement tick",
		"testdata/faulty.c":               " cannot be loaded: ",
	} {
		if got, code := run(library, ""); code != 2 || !strings.Contains(got, library+want) {
			t.Errorf("exit code %d, output:\n%swant: %s", code, got, want)
		}
	}
}

func TestEndlessInitializationIsReported(t *testing.T) {
	if got, code := run(compile(t, "-DLOOP_IN_CONSTRUCTOR"), ""); code != 2 || !strings.Contains(got, "libfaulty.so is stuck in its initialization") {
		t.Errorf("exit code %d, output:\n%s", code, got)
	}
}

// cgo needs the header inside the package.
func TestHeaderCopyIsCurrent(t *testing.T) {
	original, err := os.ReadFile("../../../include/pontoon_lab.h")
	if err != nil {
		t.Fatal(err)
	}
	if copied, _ := os.ReadFile("../internal/pluginabi/pontoon_lab.h"); !bytes.Equal(copied, original) {
		t.Error("copy include/pontoon_lab.h to labtests/inject/internal/pluginabi")
	}
}
