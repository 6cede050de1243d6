package main

import (
	"errors"
	"strings"
	"testing"

	"pontoon.dev/labrun/internal/cli"
)

const (
	// The helper panics without its init function.
	needsInit = `package raft
import "testing"
var isVerbose func() bool
func init() { isVerbose = func() bool { return false } }
func note(t *testing.T) { isVerbose() }
`
	// The helper fails the test without its init function, with which it shares no variable.
	needsValue = `package raft
import ("log"; "testing")

func init() { log.SetPrefix("raft") }
func note(t *testing.T) { if log.Prefix() == "" { t.Fatal("no prefix") } }
`
	// The init function enables a log whose file only the student's Make creates.
	failsWithInit = `package raft
import ("os"; "testing")
var isLogging bool
func init() { isLogging = true }
func calledByMake() { os.Create("raft.log") }
func note(t *testing.T) {
	if !isLogging { return }
	if _, err := os.OpenFile("raft.log", os.O_WRONLY, 0); err != nil { panic(err) }
}
`
	usesInits = "needs your init functions"
)

// labWithHelper returns a checkout whose test TestNote2A calls a helper in one of the student's files.
func labWithHelper(t *testing.T, helper string) *lab {
	t.Helper()
	return newLab(t, 2023, func(dir string) error {
		return errors.Join(put("note.go", helper)(dir), put("test_test.go", "\nfunc TestNote2A(t *testing.T) { note(t) }\n")(dir))
	})
}

func TestInitRunsOnlyIfATestFailsWithoutIt(t *testing.T) {
	t.Parallel()
	for name, helper := range map[string]string{"panic": needsInit, "failure": needsValue, "harmful": failsWithInit} {
		t.Run(name, func(t *testing.T) {
			l := labWithHelper(t, helper)
			for _, mode := range []string{"-virtual", "-verify", "-real", "-real -count 2"} {
				code, out, words := l.run(nil, append(strings.Fields(mode), "-run", "Note")...)
				if code != 0 || strings.Contains(words, usesInits) != (helper != failsWithInit) || !strings.Contains(words, "note.go:4") {
					t.Errorf("%s: exit code %d\n%s%s", mode, code, out, words)
				}
			}
		})
	}
}

func TestKeepInitFlagAlwaysRunsInit(t *testing.T) {
	t.Parallel()
	code, out, words := labWithHelper(t, failsWithInit).run(nil, "-run", "Note", "-keep-init")
	if code != 1 || !strings.Contains(out, "open raft.log") || !strings.Contains(out, " -keep-init ") {
		t.Errorf("exit code %d\n%s%s", code, out, words)
	}
}

// The test fails in its first run only, so any repetition would pass.
func TestInitDoesNotHideARareFailure(t *testing.T) {
	t.Parallel()
	l := labWithHelper(t, `package raft
import ("os"; "testing")
var isLogging bool
func init() { isLogging = true }
func note(t *testing.T) { if os.Mkdir(os.Getenv("FIRST_RUN"), 0o777) == nil { t.Fatal("a rare bug", isLogging) } }
`)
	for _, mode := range []string{"-virtual", "-real"} {
		code, out, words := l.run([]string{"FIRST_RUN=" + t.TempDir() + "/ran"}, mode, "-run", "Note")
		if code != 1 || !strings.Contains(out, "a rare bug false") || strings.Contains(words, usesInits) {
			t.Errorf("%s: exit code %d\n%s%s", mode, code, out, words)
		}
	}
}

func TestFailureBehindAMissingInitIsReported(t *testing.T) {
	t.Parallel()
	l := labWithHelper(t, strings.Replace(needsInit, "{ isVerbose() }", `{ isVerbose(); t.Fatal("the real bug") }`, 1))
	code, out, words := l.run(nil, "-run", "Note")
	if code != 1 || !strings.Contains(out, "the real bug") || strings.Contains(out, "nil pointer") {
		t.Errorf("exit code %d\n%s%s", code, out, words)
	}
}

func TestAttachRunsInitOnlyWithTheFlag(t *testing.T) {
	t.Parallel()
	for helper, args := range map[string][]string{failsWithInit: {"attach"}, needsInit: {"attach", "-keep-init"}} {
		l := labWithHelper(t, helper)
		if _, words := l.must(args...); strings.Contains(words, "note.go:4") != (helper == failsWithInit) {
			t.Errorf("labrun %v printed %q", args, words)
		}
		if code, _, words := l.in(".", nil, "test", "-keep-init"); code != cli.ExitUsage || !strings.Contains(words, "labrun attach -keep-init") {
			t.Errorf("labrun test -keep-init: exit code %d\n%s", code, words)
		}
		if code, output := l.shell("cd src/raft && go test -run Note"); code != 0 {
			t.Errorf("after labrun %v: exit code %d\n%s", args, code, output)
		}
	}
}

// The mutex that the init function enables orders the accesses.
func TestInitDoesNotHideADataRace(t *testing.T) {
	t.Parallel()
	l := labWithHelper(t, `package raft
import ("sync"; "testing")
var logLock *sync.Mutex
func init() { logLock = new(sync.Mutex) }
func logged(f func()) { if logLock != nil { logLock.Lock(); defer logLock.Unlock() }; f() }
func note(t *testing.T) {
	count, done := 0, make(chan bool)
	go func() { logged(func() { count++ }); close(done) }()
	logged(func() { count++ })
	<-done
}
`)
	if code, out, words := l.run(nil, "-run", "Note", "-race", "-v"); code != 1 || !strings.Contains(out, "DATA RACE") {
		t.Errorf("exit code %d\n%s%s", code, out, words)
	}
}

func TestPlainGoTestKeepsTheFailureOfAnotherTest(t *testing.T) {
	t.Parallel()
	l := newLab(t, 2023, func(dir string) error {
		return errors.Join(
			put("note.go", needsInit)(dir),
			put("rare.go", "package raft\nimport \"os\"\nfunc isFirstRun() bool { return os.Mkdir(os.Getenv(\"FIRST_RUN\"), 0o777) == nil }\n")(dir),
			put("test_test.go", "\nfunc TestNoteRare2A(t *testing.T) { if isFirstRun() { t.Fatal(`a rare bug`) } }\n")(dir),
			put("test_test.go", "func TestNote2A(t *testing.T) { note(t) }\n")(dir))
	})
	code, out, words := l.run([]string{"FIRST_RUN=" + t.TempDir() + "/ran"}, "-real", "-run", "Note")
	if code != 1 || !strings.Contains(out, "a rare bug") {
		t.Errorf("exit code %d\n%s%s", code, out, words)
	}
}

// Virtual time cannot run the goroutine that the init function starts.
func TestInitWithAGoroutineIsJudgedInRealTime(t *testing.T) {
	t.Parallel()
	const helper = `package raft
import "testing"
var requests chan chan bool
func init() { requests = make(chan chan bool); go func() { for done := range requests { done <- true } }() }
func flush() bool { if requests == nil { return false }; done := make(chan bool); requests <- done; return <-done }
`
	failing := labWithHelper(t, helper+`func note(t *testing.T) { flush(); t.Fatal("the real bug") }`)
	for _, args := range [][]string{{"-run", "Note"}, {"-run", "Note", "-virtual"}} {
		code, out, words := failing.run(nil, args...)
		if code != 1 || !strings.Contains(out, "the real bug") || !strings.Contains(out, " -seed ") || !strings.Contains(words, "did not help") {
			t.Errorf("%v: exit code %d\n%s%s", args, code, out, words)
		}
	}
	passing := labWithHelper(t, helper+`func note(t *testing.T) { if !flush() { t.Fatal("no logger") } }`)
	if code, out, words := passing.run(nil, "-run", "Note"); code != 0 || !strings.Contains(words, usesInits) {
		t.Errorf("exit code %d\n%s%s", code, out, words)
	}
}

// After one run with the init function, the test would pass without it.
func TestInitThatCreatesADirectoryIsAdded(t *testing.T) {
	t.Parallel()
	l := labWithHelper(t, `package raft
import ("os"; "testing")
func init() { os.MkdirAll(os.Getenv("LOGS"), 0o777) }
func note(t *testing.T) { if _, err := os.Stat(os.Getenv("LOGS")); err != nil { t.Fatal(err) } }
`)
	for _, mode := range []string{"-virtual", "-real"} {
		if code, out, words := l.run([]string{"LOGS=" + t.TempDir() + "/logs"}, mode, "-run", "Note"); code != 0 {
			t.Errorf("%s: exit code %d\n%s%s", mode, code, out, words)
		}
	}
}

// labrun reads the output of go test through a pipe, which a process that the test leaves behind keeps open.
func TestPlainGoTestWithInitMayLeaveAProcessBehind(t *testing.T) {
	t.Parallel()
	l := labWithHelper(t, `package raft
import ("os"; "os/exec"; "testing")
func init() {}
func note(t *testing.T) { server := exec.Command("sleep", "600"); server.Stdout = os.Stdout; server.Start() }
`)
	if code, out, words := l.run(nil, "-real", "-run", "Note"); code != 0 {
		t.Errorf("exit code %d\n%s%s", code, out, words)
	}
}

// The first run fails before it reaches the helper, which needs its init function.
func TestInitDoesNotHideAnEarlierFailure(t *testing.T) {
	t.Parallel()
	for name, failure := range map[string]string{
		"check":       `t.Fatal("a rare bug")`,
		"exit":        `log.Fatal("a rare bug")`,
		"panic":       `go panic("a rare bug"); select {}`,
		"nil":         `log.Print("a rare bug"); var pointer *int; println(*pointer)`,
		"after a log": `t.Log("starting"); t.Fatal("a rare bug")`,
	} {
		t.Run(name, func(t *testing.T) {
			helper := strings.NewReplacer(
				`import "testing"`, `import ("log"; "os"; "testing")`,
				`{ isVerbose() }`, `{ if os.Mkdir(os.Getenv("FIRST_RUN"), 0o777) == nil { `+failure+" }\nt.Log(`starting`); log.Print(isVerbose()) }",
			).Replace(needsInit)
			l := labWithHelper(t, helper)
			for _, mode := range []string{"-virtual", "-real"} {
				code, out, words := l.run([]string{"FIRST_RUN=" + t.TempDir() + "/ran"}, mode, "-run", "Note", "-v")
				if code != 1 || !strings.Contains(out, "a rare bug") {
					t.Errorf("%s: exit code %d\n%s%s", mode, code, out, words)
				}
			}
		})
	}
}

// go test names no test if the process ends outside of the test's own failure.
func TestPlainGoTestAddsInitAfterACrashThatNamesNoTest(t *testing.T) {
	t.Parallel()
	for _, use := range []string{
		`t.Log("starting"); done := make(chan bool); go func() { done <- isVerbose() }(); log.Print(<-done)`,
		`if isVerbose == nil { log.Fatal("no logger") }`,
	} {
		helper := strings.NewReplacer(`import "testing"`, `import ("log"; "testing")`, `{ isVerbose() }`, "{ "+use+" }").Replace(needsInit)
		if code, out, words := labWithHelper(t, helper).run(nil, "-real", "-run", "Note"); code != 0 {
			t.Errorf("%s: exit code %d\n%s%s", use, code, out, words)
		}
	}
}

// The experiment after plain go test runs without -race, so it does not have this init function.
func TestInitOnlyForTheRaceDetectorKeepsTheFailure(t *testing.T) {
	t.Parallel()
	l := newLab(t, 2023, func(dir string) error {
		return errors.Join(
			put("note.go", "package raft\nfunc note() {}\n")(dir),
			put("race.go", "//go:build race\n\npackage raft\nfunc init() {}\n")(dir),
			put("test_test.go", "\nfunc TestNote2A(t *testing.T) { note(); t.Fatal(`the real bug`) }\n")(dir))
	})
	if code, out, words := l.run(nil, "-real", "-race", "-run", "Note"); code != 1 || !strings.Contains(out, "the real bug") {
		t.Errorf("exit code %d\n%s%s", code, out, words)
	}
}
