package main

import (
	"errors"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"pontoon.dev/go-shim/trace"

	"pontoon.dev/labrun/internal/fixture"
	"pontoon.dev/labrun/internal/textbook/planted"
)

var plantedRuns = flag.Int("planted", 0, "compare the schedulers on the planted bugs, with this many runs each")

// races are the planted bugs that only some schedules expose, each with the test that shows it.
var races = []struct{ bug, test string }{
	{"applies-in-goroutines", "TestUnreliableAgree2C"},
	{"start-index-after-unlock", "TestConcurrentStarts2B"},
	{"append-index-read-early", "TestConcurrentStarts2B"},
	{"vote-after-unlock", "TestManyElections2A"},
	{"lead-after-unlock", "TestManyElections2A"},
	{"heartbeat-after-unlock", "TestManyElections2A"},
	{"step-down-after-unlock", "TestManyElections2A"},
	{"append-term-read-late", "TestManyElections2A"},
	{"vote-term-read-late", "TestManyElections2A"},
	{"vote-of-old-term-counts", "TestManyElections2A"},
}

// editRaft replaces text in a file of the checkout's package raft.
func (l *lab) editRaft(file, old, new string) {
	l.t.Helper()
	path := filepath.Join(l.dir, "src", "raft", file)
	if _, err := os.Stat(path); err != nil {
		path = filepath.Join(l.dir, "src", "raft1", file) // since 2025
	}
	text, err := os.ReadFile(path)
	if err != nil || !strings.Contains(string(text), old) {
		l.t.Fatalf("%s does not contain %q (%v)", file, old, err)
	}
	if err = os.WriteFile(path, []byte(strings.ReplaceAll(string(text), old, new)), 0o666); err == nil {
		l.hash, err = fixture.Hash(l.dir)
	}
	if err != nil {
		l.t.Fatal(err)
	}
}

// TestPlantedBugs checks one bug that needs a yield and one that needs a long delay. With
// -planted it measures all.
func TestPlantedBugs(t *testing.T) {
	t.Parallel()
	l := wholeTree(t)
	files, err := planted.Files()
	raft := t.TempDir()
	for name, text := range files {
		err = errors.Join(err, os.WriteFile(filepath.Join(raft, name), []byte(text), 0o666))
	}
	if err != nil {
		t.Fatal(err)
	}
	for _, race := range races {
		// caught returns how many runs failed or had a finding.
		caught := func(seed string, runs int) (n int) {
			code, out, words := l.run(append(ownCache(t), "BUG="+race.bug), "-impl", raft, "-run", race.test, "-seed", seed, "-count", fmt.Sprint(runs), "-json", "-")
			if code > 1 {
				t.Fatal(words)
			}
			for _, run := range decode(t, []byte(out)).Runs {
				if run.Verdict == "fail" || run.Finding != "" {
					n++
				}
			}
			return n
		}
		switch {
		case !planted.Has(race.bug):
			t.Errorf("the bug %s does not exist", race.bug)
		case *plantedRuns > 0:
			t.Logf("%s is caught in %d runs: %d with Go's scheduler, %d with seeds", race.bug, *plantedRuns, caught("off", *plantedRuns), caught("1", *plantedRuns))
		case race.bug == "start-index-after-unlock" || race.bug == "step-down-after-unlock":
			if n := caught("1", 30); n < 6 {
				t.Errorf("%d of 30 seeds expose %s", n, race.bug)
			}
		}
	}
}

// Long delays are recorded with their place, stay within windows of 800 ms that are 5 s apart,
// and leave out the tests that expect a leader to stay.
func TestLongDelaysAreBounded(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	if code, out, words := wholeTree(t).run(nil, "-impl", "own", "-run", "TestFigure82C|TestReElection2A", "-seed", "1", "-count", "3", "-trace", dir); code != 0 {
		t.Fatalf("exit code %d\n%s%s", code, out, words)
	}
	line := regexp.MustCompile(`^labrun delays a goroutine for up to (\S+) (before an RPC|at (raft|election|append)\.go:\d+)\n$`)
	delays := func(test string, pass int) []trace.Print {
		prints := readTrace(t, filepath.Join(dir, fmt.Sprintf("%s-%03d.trace", test, pass))).Prints
		return slices.DeleteFunc(prints, func(p trace.Print) bool { return !strings.HasPrefix(p.Text, "labrun delays") })
	}
	var longest time.Duration
	for pass := 1; pass <= 3; pass++ {
		if prints := delays("TestReElection2A", pass); len(prints) > 0 {
			t.Errorf("TestReElection2A has %+v", prints[0])
		}
		first := -time.Hour // the first delay of the current window
		for _, p := range delays("TestFigure82C", pass) {
			match := line.FindStringSubmatch(p.Text)
			if match == nil {
				t.Fatalf("unexpected print %q", p.Text)
			}
			d, _ := time.ParseDuration(match[1])
			if p.At-first > 5*time.Second {
				first = p.At
			}
			if p.At+d-first > 801*time.Millisecond {
				t.Fatalf("seed %d: a delay from %v to %v, in a window whose first began at %v", pass, p.At, p.At+d, first)
			}
			longest = max(longest, d)
		}
	}
	if longest < 500*time.Millisecond {
		t.Errorf("the longest delay is %v", longest)
	}
}

// A correct Raft checks killed() and then sends on applyCh. The harness takes a message that
// arrives after a restart for one of the new server, so no delay may outlast Kill.
func TestNoDelayOutlastsKill(t *testing.T) {
	t.Parallel()
	l := newLab(t, 2023, func(dir string) error {
		textbookRaft(t, 2023, filepath.Join(dir, "src", "raft"))
		return errors.Join(put("sender.go", sender)(dir), put("sender_test.go", senderTest)(dir))
	})
	// With -race, the delays and their end must not look like data races either.
	for _, race := range []string{"-race=false", "-race"} {
		code, out, words := l.run(ownCache(t), race, "-impl", "own", "-run", "TestReliableChurn9A|TestPersist12C", "-seed", "1", "-count", "10")
		if code != 0 {
			t.Errorf("%s: exit code %d\n%s%s", race, code, out, words)
		}
	}
}

const sender = `package raft

import (
	"sync/atomic"
	"time"
)

type sender struct{ dead int32 }

func (s *sender) run(out chan bool) {
	for atomic.LoadInt32(&s.dead) == 0 {
		out <- true
		time.Sleep(250 * time.Millisecond)
	}
}

func (s *sender) Kill() { atomic.StoreInt32(&s.dead, 1) }
`

const senderTest = `package raft

import (
	"testing"
	"time"
)

func TestReliableChurn9A(t *testing.T) {
	for i := 0; i < 50; i++ {
		s, out := &sender{}, make(chan bool, 10)
		go s.run(out)
		time.Sleep(time.Duration(i) * time.Millisecond)
		s.Kill()
		sent := len(out)
		time.Sleep(time.Second)
		if len(out) > sent {
			t.Fatal("a message was sent after Kill")
		}
	}
}
`
