package main

import (
	"errors"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"pontoon.dev/labrun/internal/fixture"
)

// The servers' program is built, but not where the student has an older one.
func TestServersAsProcesses(t *testing.T) {
	l := newLab(t, 2026, func(dir string) error {
		return os.WriteFile(filepath.Join(dir, "src", "main", "raft1d"), []byte("#!/bin/false\n"), 0o777)
	})
	code, out, words := l.run(nil, "-real")
	if code != 0 || strings.Count(out, "... Passed --") != 3 || !strings.Contains(out, "\nPASS\nok  \t") {
		t.Errorf("exit code %d\n%s%s", code, out, words)
	}
	if !strings.HasPrefix(words, "labrun: testing Pontoon in "+l.dir) || strings.Count(words, "\n") != 1 {
		t.Errorf("labrun said %q", words)
	}
}

// Each package of the key/value lab has a servers' program of its own.
func TestKeyValueLabInProcesses(t *testing.T) {
	t.Parallel()
	l := newLab(t, 2026, nil)
	for part, want := range map[string]int{"4A": 2, "4B": 1} {
		code, out, words := l.run(nil, "-part", part)
		if code != 0 || strings.Count(out, "... Passed --") != want {
			t.Errorf("%s: exit code %d\n%s%s", part, code, out, words)
		}
	}
	// The tree's own answers nothing.
	code, out, words := l.run(nil, "-part", "4A", "-run", "Partition", "-keep", "rsm")
	if code != 1 || !strings.Contains(out, "FAIL: TestSmokePartition4A") || !strings.Contains(words, "testing your rsm on Pontoon in ") {
		t.Errorf("exit code %d\n%s%s", code, out, words)
	}
	l = newLab(t, 2026, func(dir string) error { return os.Remove(filepath.Join(dir, "src", "main", "rsm1d.go")) })
	code, out, words = l.run(nil, "-part", "rsm")
	if code != 2 || out != "" || !strings.Contains(words, "rsm1d.go does not exist: restore it") {
		t.Errorf("exit code %d\n%s%s", code, out, words)
	}
}

func TestServersProgramThatDoesNotCompile(t *testing.T) {
	t.Parallel()
	l := newLab(t, 2026, func(dir string) error {
		return os.WriteFile(filepath.Join(dir, "src", "main", "raft1d.go"), []byte("package main\n\nfunc main() { missing() }\n"), 0o666)
	})
	code, out, words := l.run(nil)
	at := strings.Index(words, "labrun: main/raft1d.go does not compile with Pontoon in it; Pontoon replaces raft.go")
	if code != 2 || at < 0 || at > strings.Index(words, filepath.Join(l.dir, "src/main/raft1d.go:3:15: undefined: missing")) {
		t.Errorf("exit code %d\n%s%s", code, out, words)
	}
}

// ownRaft2026 is the fixture of 2026 with the textbook Raft, whose Make begins with a statement.
func ownRaft2026(t *testing.T, statement, declarations string) *lab {
	return newLab(t, 2026, func(dir string) error {
		textbookRaft(t, 2026, filepath.Join(dir, "src", "raft1"))
		return errors.Join(
			fixture.Drift{Texts: []string{"\treturn makeRaft(", "\t" + statement + "\n\treturn makeRaft("}}.Apply(dir),
			writeAll(dir, "src/raft1/more.go", "package raft\n\n"+declarations))
	})
}

func TestKilledServerStopsInOneProcess(t *testing.T) {
	t.Parallel()
	l := ownRaft2026(t, "chatter(me)", `import ("fmt"; "os"; "sync"; "time")

var mu sync.Mutex

func chatter(me int) {
	say := func(what string) { fmt.Println("server", me, os.Getpid(), what) }
	say("starts")
	var timer func()
	timer = func() { say("timer"); time.AfterFunc(time.Millisecond, timer) }
	timer()
	go func() { for { mu.Lock(); time.Sleep(time.Millisecond); say("sleep"); mu.Unlock() } }()
	go func() { for range time.Tick(time.Millisecond) { say("ticker") } }()
	go func() { for { select { case <-time.After(time.Millisecond): say("select") } } }()
}
`)
	code, out, words := l.run(nil, "-impl", "own", "3A", "-seed", "1", "-v")
	latest, afterRestart := map[string]string{}, map[string]int{}
	starts := 0
	for _, match := range regexp.MustCompile(`server (\d) (\d+) (\w+)`).FindAllStringSubmatch(out, -1) {
		switch me, pid, what := match[1], match[2], match[3]; {
		case what == "starts":
			latest[me] = pid
			starts++
		case latest[me] != pid:
			t.Fatalf("the killed process printed %q", match[0])
		case starts > 3:
			afterRestart[what]++
		}
	}
	if code != 0 || len(afterRestart) != 4 {
		t.Errorf("exit code %d, prints after the restart: %v\n%s", code, afterRestart, words)
	}
}

func TestEachServerHasItsOwnArgumentsAndLogger(t *testing.T) {
	t.Parallel()
	l := ownRaft2026(t, "introduce(me)", `import ("fmt"; "log"; "os"; "path/filepath"; "time")

func introduce(me int) {
	log.SetFlags(0)
	log.SetPrefix(fmt.Sprint("[", me, "] "))
	time.AfterFunc(100*time.Millisecond, func() { log.Printf("server %d of %s", me, filepath.Base(os.Args[0])) })
}
`)
	code, out, words := l.run(nil, "-impl", "own", "3A", "-seed", "1", "-v")
	for _, want := range []string{"[0] server 0 of raft1d", "[1] server 1 of raft1d", "[2] server 2 of raft1d"} {
		if code != 0 || !strings.Contains(out, want) {
			t.Fatalf("exit code %d, no %q in\n%s%s", code, want, out, words)
		}
	}
}

func TestPackageLevelStateRunsInProcesses(t *testing.T) {
	l := ownRaft2026(t, `if made++; made > 1 { panic("shared") }`, "var made int\n")
	const why = "because the package-level variable made is written at raft1/api.go:"
	code, out, words := l.run(nil, "-impl", "own", "3A")
	if code != 0 || strings.Count(words, "\n") != 2 || !strings.Contains(words, "the servers run as processes, in real time, "+why) || strings.Contains(words, "virtual") {
		t.Errorf("exit code %d\n%s%s", code, out, words)
	}
	for _, flag := range []string{"-virtual", "-seed=1"} {
		code, out, words = l.run(nil, "-impl", "own", flag)
		if code != 2 || out != "" || strings.Count(words, "\n") != 1 || !strings.Contains(words, why) {
			t.Errorf("%s: exit code %d\n%s%s", flag, code, out, words)
		}
	}
}

func TestMeasuringAServersMemoryRunsInProcesses(t *testing.T) {
	l := newLab(t, 2026, func(dir string) error {
		return writeAll(dir, "src/kvsrv1/heap_test.go", `package kvsrv

import "testing"

func TestHeap(t *testing.T) {
	ts := MakeTestKV(t, true)
	defer ts.Cleanup()
	if ts.heap() == 0 {
		t.Fail()
	}
}
`)
	})
	code, out, words := l.run(nil, "kvsrv")
	if code != 0 || strings.Count(words, "runs in real time") != 1 || !strings.Contains(words, "TestHeap runs in real time: it measures the memory of a server's process") {
		t.Errorf("exit code %d\n%s%s", code, out, words)
	}
}
