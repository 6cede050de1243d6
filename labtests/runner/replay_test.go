package main

import (
	"errors"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"pontoon.dev/go-shim/trace"

	"pontoon.dev/labrun/internal/gotool"
	"pontoon.dev/labrun/internal/passes"
	"pontoon.dev/labrun/internal/seeds"
)

// ownCache keeps a test's failed seeds out of the user's cache, but shares Go's.
func ownCache(t *testing.T) []string {
	t.Helper()
	goCache, err := exec.Command("go", "env", "GOCACHE").Output()
	if err != nil {
		t.Fatal(err)
	}
	return []string{"GOCACHE=" + strings.TrimSpace(string(goCache)), "XDG_CACHE_HOME=" + t.TempDir()}
}

func readTrace(t *testing.T, path string) *trace.Trace {
	t.Helper()
	recorded, err := trace.Read(path)
	if err != nil {
		t.Fatal(err)
	}
	return recorded
}

// The years are one of each layout: GOPATH, relative imports, a module, and tester1.
func TestSeedsRepeatInEachKindOfTree(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		year int
		part string
	}{{2017, "raft"}, {2020, "raft"}, {2023, "kv"}, {2025, "raft"}, {2025, "kv"}, {2026, "kv"}} {
		t.Run(fmt.Sprint(c.year, c.part), func(t *testing.T) {
			code, out, words := newLab(t, c.year, nil).run(nil, "-virtual", c.part, "-verify", "-count", "2")
			if code != 0 || !regexp.MustCompile(`\n[46] of [46] runs repeated exactly\n`).MatchString(out) {
				t.Errorf("exit code %d\n%s%s", code, out, words)
			}
		})
	}
}

func TestPrintsDoNotChangeASeededRun(t *testing.T) {
	t.Parallel()
	l := wholeTree(t)
	record := func(args ...string) (first, second *trace.Trace) {
		dir := t.TempDir()
		if code, out, words := l.run(nil, append(args, "-impl", "own", "-run", "TestUnreliableAgree2C", "-seed", "7", "-count", "2", "-trace", dir)...); code != 0 {
			t.Fatalf("exit code %d\n%s%s", code, out, words)
		}
		return readTrace(t, filepath.Join(dir, "TestUnreliableAgree2C-001.trace")), readTrace(t, filepath.Join(dir, "TestUnreliableAgree2C-002.trace"))
	}
	seven, eight := record("-jobs", "2")
	if seven.Seed != 7 || eight.Seed != 8 || seeds.Difference(seven, eight) == "" {
		t.Errorf("seeds %d and %d, difference %q", seven.Seed, eight.Seed, seeds.Difference(seven, eight))
	}
	l.editRaft("raft.go", "\tvar buf bytes.Buffer\n", "log.Printf(\"%v saved %v\", time.Now(), map[int]int{rf.me: 1, 9: 2})\nvar buf bytes.Buffer\n")
	printing, _ := record("-jobs", "1")
	if difference := seeds.Difference(seven, printing); difference != "" || len(printing.Prints) < len(seven.Prints)+50 {
		t.Errorf("%d prints; %s", len(printing.Prints), difference)
	}
}

// -race and -debug record no trace, and must repeat a run that did.
func TestTracingDoesNotChangeASeededRun(t *testing.T) {
	t.Parallel()
	l := wholeTree(t)
	var results [2]map[uint64]string
	for i, tracing := range []string{"auto", "off"} {
		_, out, _ := l.run(nil, "-impl", "own", "-run", "TestManyElections2A", "-seed", "1", "-count", "10", "-trace", tracing, "-json", "-")
		results[i] = map[uint64]string{}
		for _, run := range decode(t, []byte(out)).Runs {
			results[i][run.Seed] = fmt.Sprint(*run.Seconds, *run.RPCs, *run.Bytes)
		}
	}
	if len(results[0]) != 10 || !maps.Equal(results[0], results[1]) {
		t.Errorf("with a trace %v, without %v", results[0], results[1])
	}
}

const seededTests = `package raft

import (
	crand "crypto/rand"
	"fmt"
	"math/rand"
	"os"
	"runtime"
	"sync"
	"testing"
	"time"
)

var atInit = fmt.Sprint(time.Now().UnixNano(), rand.Int())

// TestChance fails for half of the seeds, and prints all that a seed controls.
func TestChance(t *testing.T) {
	runtime.GOMAXPROCS(4)
	var order []int
	var wg sync.WaitGroup
	for i := 0; i < 20; i++ {
		wg.Add(1)
		go func(i int) { order = append(order, i); runtime.GC(); wg.Done() }(i)
	}
	wg.Wait()
	keys, closed, secret := map[string]int{}, make(chan bool), make([]byte, 8)
	close(closed)
	for i := 0; i < 20; i++ {
		select {
		case <-closed:
			keys[fmt.Sprint(i)] = i
		case <-closed:
		}
	}
	for _, i := range keys {
		order = append(order, i)
	}
	crand.Read(secret)
	time.Sleep(2 * time.Second)
	fmt.Println("drew", atInit, order, secret)
	if secret[0]%2 == 0 {
		t.Fatal("unlucky")
	}
}

// TestReplicas fails if maps that are built at different times always iterate alike.
func TestReplicas(t *testing.T) {
	firsts := map[int]bool{}
	for i := 0; i < 30; i++ {
		for key := range map[int]bool{1: true, 2: true, 3: true, 4: true, 5: true, 6: true} {
			firsts[key] = true
			break
		}
		time.Sleep(time.Millisecond)
	}
	if len(firsts) == 1 {
		t.Fatal("one order")
	}
}

func TestUnseeded(t *testing.T) {
	time.Sleep(time.Duration(os.Getpid()) * time.Microsecond)
	cfg := make_config(t, 3, false, false)
	time.Sleep(time.Duration(os.Getpid()) * time.Microsecond)
	cfg.cleanup()
}
`

func TestFailureIsRepeatedFromItsSeed(t *testing.T) {
	t.Parallel()
	l := newLab(t, 2023, func(dir string) error {
		textbookRaft(t, 2023, filepath.Join(dir, "src", "raft"))
		return put("seeded_test.go", seededTests)(dir)
	})
	env := ownCache(t)
	run := func(args ...string) (int, string, string) {
		return l.run(env, append([]string{"-impl", "own"}, args...)...)
	}
	if code, _, words := run("-failed"); code != 2 || !strings.Contains(words, "no failed seed is recorded") {
		t.Errorf("exit code %d\n%s", code, words)
	}
	_, out, words := run("-run", "TestChance|TestReplicas", "-seed", "1", "-count", "12", "-json", "-")
	if out == "" {
		t.Fatalf("no JSON document:\n%s", words)
	}
	logs, repeat := map[uint64]string{}, ""
	for _, r := range decode(t, []byte(out)).Runs {
		if r.Verdict == "fail" && r.Test == "TestChance" {
			text, _ := os.ReadFile(r.Log)
			logs[r.Seed], repeat = string(passes.TestOutput(text)), r.Repeat // the report names this run's files
			if recorded := readTrace(t, r.Trace); recorded.Seed != r.Seed || !regexp.MustCompile(`^  2\.000\d{3} drew `).Match(text) {
				t.Errorf("seed %d, in the trace %d; log:\n%s", r.Seed, recorded.Seed, text)
			}
		} else if r.Verdict == "fail" || r.Seed != uint64(r.Pass) {
			t.Errorf("got %+v", r)
		}
	}
	if len(logs) == 0 || len(logs) == 12 || !strings.Contains(words, "repeat it with: ") {
		t.Fatalf("%d of 12 seeds failed\n%s", len(logs), words)
	}

	_, out, words = run("-failed", "-json", "-")
	again := decode(t, []byte(out)).Runs
	for _, r := range again {
		if text, _ := os.ReadFile(r.Log); string(passes.TestOutput(text)) != logs[r.Seed] || len(again) != len(logs) {
			t.Errorf("seed %d, one of %d runs:\n%s\nwant\n%s%s", r.Seed, len(again), text, logs[r.Seed], words)
		}
	}

	shell := exec.Command("sh", "-c", repeat)
	shell.Env = command(t, append(env, "TMPDIR="+l.tmp)).Env
	if code, out, words := result(t, shell); code != 1 || !strings.Contains(out, "repeat it with: "+repeat+"\n") {
		t.Errorf("%s: exit code %d\n%s%s", repeat, code, out, words)
	}

	if code, out, words := run("-run", "TestUnseeded", "-verify"); code != 1 || !strings.Contains(out, "0 of 1 run repeated exactly") || !strings.Contains(out, "the traces differ at event ") {
		t.Errorf("exit code %d\n%s%s", code, out, words)
	}

	// This dlv stops the test for a moment, as a breakpoint does.
	bin := t.TempDir()
	script := "#!/bin/sh\nprogram=$2\nwhile [ \"$1\" != -- ]; do shift; done\nshift\n\"$program\" \"$@\" &\nkill -STOP $!; sleep 0.1; kill -CONT $!; wait\n"
	if err := os.WriteFile(filepath.Join(bin, "dlv"), []byte(script), 0o777); err != nil {
		t.Fatal(err)
	}
	env = append(env, "PATH="+bin+":"+os.Getenv("PATH"))
	seed := again[0].Seed
	drew, _, _ := strings.Cut(logs[seed][strings.Index(logs[seed], "drew"):], "\n")
	if code, out, words := run("-run", "TestChance", "-seed", fmt.Sprint(seed), "-debug"); code != 1 || !strings.Contains(out, drew) {
		t.Errorf("exit code %d, want %s in\n%s%s", code, drew, out, words)
	}
}

func TestSeedFlagsAreChecked(t *testing.T) {
	for args, want := range map[string]string{
		"-seed 0":                         "must be off or a number from 1",
		"-seed 5 -real":                   "-seed needs virtual time",
		"-failed -count 2":                "-failed chooses the seeds",
		"-verify -seed off":               "-verify needs seeds",
		"-verify -trace off":              "-verify compares traces",
		"-debug -count 2":                 "-debug runs a test once",
		"-seed 9007199254740991 -count 2": "exceeds the largest seed",
	} {
		if code, _, words := result(t, command(t, nil, strings.Fields("test "+args)...)); code != 2 || !strings.Contains(words, want) {
			t.Errorf("%s: exit code %d, %s", args, code, words)
		}
	}
}

// otherGo returns a GOROOT of symbolic links to the Go in use, in which one line of gob differs.
func otherGo(t *testing.T) string {
	t.Helper()
	root := t.TempDir()
	from, to := gotool.Root("go"), root
	for _, next := range []string{"src", "encoding", "gob", "encoder.go"} {
		entries, err := os.ReadDir(from)
		err = errors.Join(err, os.MkdirAll(to, 0o777))
		for _, entry := range entries {
			if entry.Name() != next {
				err = errors.Join(err, os.Symlink(filepath.Join(from, entry.Name()), filepath.Join(to, entry.Name())))
			}
		}
		if err != nil {
			t.Fatal(err)
		}
		from, to = filepath.Join(from, next), filepath.Join(to, next)
	}
	text, err := os.ReadFile(from)
	if err := errors.Join(err, os.WriteFile(to, []byte(strings.Replace(string(text), "message := b.Bytes()", "var message = b.Bytes()", 1)), 0o666)); err != nil {
		t.Fatal(err)
	}
	return root
}

func TestGoThatThePatchDoesNotFitRunsWithoutSeeds(t *testing.T) {
	t.Parallel()
	l, env := wholeTree(t), []string{"GOROOT=" + otherGo(t)}
	code, out, words := l.run(env, "-impl", "own", "-virtual", "-run", "TestInitialElection", "-json", "-")
	if code != 0 || !strings.Contains(words, "labrun: seeds are off, because labrun's patch does not fit this Go: ") || decode(t, []byte(out)).Runs[0].Seed != 0 {
		t.Errorf("exit code %d\n%s%s", code, out, words)
	}
	if code, _, words := l.run(env, "-impl", "own", "-seed", "5"); code != 2 || !strings.Contains(words, "-seed: labrun's patch does not fit") {
		t.Errorf("exit code %d\n%s", code, words)
	}
}
