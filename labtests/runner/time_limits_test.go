package main

import (
	"errors"
	"path/filepath"
	"strings"
	"testing"
)

func limitsLab(t *testing.T) *lab {
	t.Helper()
	return newLab(t, 2023, func(dir string) error {
		textbookRaft(t, 2023, filepath.Join(dir, "src", "raft"))
		return errors.Join(
			put("limits_test.go", read(t, filepath.Join("testdata", "limits_test.go.txt")))(dir),
			put("stalls_test.go", read(t, filepath.Join("testdata", "stalls_test.go.txt")))(dir),
			put("clerk.go", limitsClerk)(dir))
	})
}

// limitsClerk is not a test file, so it gets scheduling points like a student's code.
const limitsClerk = `package raft

import "sync"

type Clerk struct{}

func (*Clerk) Get(body func()) { body() }

func lockOften(mu *sync.Mutex, times int) {
	for times > 0 {
		mu.Lock()
		times--
		mu.Unlock()
	}
}
`

func TestAddedTimeDecidesNoVerdict(t *testing.T) {
	t.Parallel()
	l := limitsLab(t)
	_, out, words := l.run(ownCache(t), "-impl", "own", "-virtual", "-run", "TestPaced|TestBroken|TestEstimate", "-seed", "1", "-json", "-")
	runs := runsByName(t, out)
	if len(runs) != 11 {
		t.Fatalf("%d runs\n%s", len(runs), words)
	}
	for name, run := range runs {
		repeated := strings.HasPrefix(name, "TestPaced") || name == "TestBrokenDeadlock" || name == "TestBrokenSpeed"
		said := strings.Contains(words, "labrun: "+name+" with seed 1 was repeated without labrun's delays: "+run.Unpaced+"\n")
		if (run.Verdict == "fail") != strings.HasPrefix(name, "TestBroken") || (run.Unpaced != "") != repeated || said != repeated || run.Seed != 1 {
			t.Errorf("got %+v", run)
		}
	}
	if t.Failed() {
		t.Log(words)
	}
}

func TestUnpacedAttemptInOtherModes(t *testing.T) {
	l := limitsLab(t)
	for _, flags := range [][]string{{"-seed", "2", "-verify"}, {"-seed", "off"}} {
		code, out, words := l.run(ownCache(t), append(flags, "-impl", "own", "-virtual", "-run", "TestPacedTimer", "-json", "-")...)
		if code != 0 || runsByName(t, out)["TestPacedTimer"].Unpaced == "" {
			t.Errorf("%v: exit code %d\n%s", flags, code, words)
		}
	}
}

func TestEarlyStopDecidesNoVerdict(t *testing.T) {
	t.Parallel()
	_, out, words := limitsLab(t).run(ownCache(t), "-impl", "own", "-virtual", "-trace", "off", "-run", "TestRecovers|TestHangs", "-seed", "1", "-json", "-")
	runs := runsByName(t, out)
	if len(runs) != 5 || !strings.Contains(words, "has not returned for 2m0s") {
		t.Errorf("%d runs\n%s", len(runs), words)
	}
	for name, run := range runs {
		if (run.Verdict == "fail") != strings.HasPrefix(name, "TestHangs") {
			t.Errorf("got %+v", run)
		}
	}
}
