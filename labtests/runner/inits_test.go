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
	usesInits = "runs with your init functions"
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
