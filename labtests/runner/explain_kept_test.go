package main

import (
	"errors"
	"path/filepath"
	"strings"
	"testing"

	"pontoon.dev/go-shim/trace"
)

// ends are tests of which each ends otherwise; what the Raft does itself, the
// test does not see.
const ends = `package raft

import "testing"

func run(t *testing.T, how string) {
	cfg := make_config(t, 3, false, false)
	defer cfg.cleanup()
	cfg.checkOneLeader()
	end(t, how)
	select {}
}

func TestFatal2A(t *testing.T)  { run(t, "fatal") }
func TestPanics2A(t *testing.T) { run(t, "panics") }
func TestExits2A(t *testing.T)  { run(t, "exits") }
func TestHangs2A(t *testing.T)  { run(t, "hangs") }
func TestSays2A(t *testing.T)   { t.Fatal("no agreement") }
`

const endings = `package raft

import (
	"log"
	"os"
)

func end(t interface{}, how string) {
	switch how {
	case "fatal":
		log.Fatal("entry 7 is not in the log")
	case "panics":
		done := make(chan bool)
		go func() { panic(t.(interface{ Name() string }).Name() + " comes to nothing") }()
		<-done
	case "exits":
		os.Exit(3)
	}
}
`

// The trace that is kept of a failed run tells why it failed, also if the
// hooks in the test could not see that.
func TestKeptTracesTellWhy(t *testing.T) {
	l := newLab(t, 2023, func(dir string) error {
		textbookRaft(t, 2023, filepath.Join(dir, "src", "raft"))
		return errors.Join(put("endings.go", endings)(dir), put("ends_test.go", ends)(dir))
	})
	keep := t.TempDir()
	_, out, words := l.run(noTools(t), "-virtual", "-impl", "own", "-run", "Fatal2A|Panics2A|Exits2A|Hangs2A|Says2A", "-out", keep, "-json", "-")
	why := map[string]string{
		"TestFatal2A": "entry 7 is not in the log", "TestPanics2A": "panic: TestPanics2A comes to nothing", "TestExits2A": "exit status 3",
		"TestHangs2A": "the test has not ended after", "TestSays2A": "no agreement",
	}
	runs := decode(t, []byte(out)).Runs
	if len(runs) != len(why) {
		t.Fatalf("%d runs\n%s", len(runs), words)
	}
	for _, run := range runs {
		if !strings.Contains(run.Reason, why[run.Test]) {
			t.Errorf("%s failed because %q", run.Test, run.Reason)
		}
		recorded, err := trace.Read(run.Trace)
		if err != nil {
			t.Error(err)
			continue
		}
		if missing := missingKinds(t, map[string]*trace.Trace{"": recorded}, trace.Failure); len(missing) > 0 {
			t.Errorf("the trace of %s has no failure", run.Test)
		}
		_, said, _ := result(t, command(t, nil, "explain", run.Trace))
		said = strings.Join(strings.Fields(said), " ")
		if !strings.HasPrefix(said, run.Test+" failed at ") || !strings.Contains(said, why[run.Test]) {
			t.Errorf("%s failed because %q, and its trace says:\n%s", run.Test, run.Reason, said)
		}
	}
}
