package main

import (
	"bufio"
	"encoding/json"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	"pontoon.dev/labrun/internal/passes"
)

// sharingTests pass alone, as in virtual time. In one process the second sees what the first has left.
const sharingTests = `package raft

import (
	"fmt"
	"os"
	"testing"
	"time"
)

var owners int

func takeStore(t *testing.T) {
	fmt.Println("Test:", t.Name(), "...")
	fmt.Println("a debug line")
	if owners++; owners > 1 {
		t.Fatal("the store is not empty")
	}
	fmt.Println("  ... Passed")
}

func TestStoreFirst(t *testing.T)  { takeStore(t) }
func TestStoreSecond(t *testing.T) { takeStore(t) }

func TestWaitsOnTheWallClock(t *testing.T) {
	fmt.Println("Test: waiting ...")
	if _, err := os.Stat(os.Getenv("MARK")); err == nil {
		time.Sleep(time.Hour)
	}
	os.WriteFile(os.Getenv("MARK"), nil, 0o666)
}
`

const badPrintf = `package raft

import "log"

func note(server, term int) { log.Printf("server %d is in term %d", server) }
`

func document(t *testing.T, text string) *passes.Document {
	t.Helper()
	var d passes.Document
	if err := json.Unmarshal([]byte(text), &d); err != nil {
		t.Fatalf("%v: %s", err, text)
	}
	return &d
}

func TestGoTestHasTheLastWord(t *testing.T) {
	t.Parallel()
	l := newLabEvenIfShort(t, 2023, put("store_test.go", sharingTests))
	code, out, words := l.run(nil, "-impl", "own", "-run", "Store")
	if code != 1 || strings.Contains(out, "PASS") || !strings.Contains(words, "running 2 tests of raft with plain go test") {
		t.Errorf("exit code %d\n%s%s", code, out, words)
	}
	_, last, _ := strings.Cut(out, "no test of 6.5840/raft failed")
	for _, want := range []string{"Test: TestStoreFirst ...\n  ... Passed\n", "--- FAIL: TestStoreSecond", "the store is not empty", "-run Store -real\n"} {
		if !strings.Contains(last, want) {
			t.Errorf("no %q in\n%s", want, last)
		}
	}

	code, out, words = l.run(nil, "-impl", "own", "-run", "StoreFirst")
	if code != 0 || strings.Count(out, "... Passed") != 2 || strings.Count(out, "PASS\nok  \t6.5840/raft") != 1 {
		t.Errorf("exit code %d\n%s%s", code, out, words)
	}

	code, out, words = l.run(nil, "-impl", "own", "-run", "Store", "-virtual")
	if code != 0 || !strings.HasSuffix(out, "[go test has not run]\n") {
		t.Errorf("-virtual: exit code %d\n%s%s", code, out, words)
	}
}

func TestGoTestInTheDocument(t *testing.T) {
	t.Parallel()
	l := newLab(t, 2023, put("store_test.go", sharingTests))
	for flags, want := range map[string]struct {
		code  int
		steps []string
	}{
		"":          {1, []string{"virtual", "go test"}},
		"-seed off": {1, []string{"virtual", "go test"}},
		"-real":     {1, []string{"real", "go test"}},
		"-seed 7":   {0, []string{"virtual"}},
		"-virtual":  {0, []string{"virtual"}},
	} {
		code, out, words := l.run(nil, append(strings.Fields(flags), "-impl", "own", "-run", "Store", "-json", "-")...)
		d := document(t, out)
		if code != want.code || d.Passed != (code == 0) || !slices.Equal(d.Steps, want.steps) || (d.GoTest == nil) != (code == 0) {
			t.Fatalf("%q: exit code %d\n%s%s", flags, code, out, words)
		}
		if code == 1 && (!slices.Equal(d.GoTest.Failed, []string{"TestStoreSecond"}) || !strings.Contains(read(t, d.GoTest.Log), "a debug line")) {
			t.Errorf("%q: %+v", flags, d.GoTest)
		}
	}
}

func TestGoTestInEachLayout(t *testing.T) {
	t.Parallel()
	for year, dir := range map[int]string{2017: "raft", 2020: "raft", 2025: "raft1", 2026: "raft1"} {
		l := newLab(t, year, func(top string) error {
			return os.WriteFile(filepath.Join(top, "src", dir, "store_test.go"), []byte(sharingTests), 0o666)
		})
		if code, out, words := l.run(nil, "-impl", "own", "-run", "Store"); code != 1 || !strings.Contains(out, "the store is not empty") {
			t.Errorf("%d: exit code %d\n%s%s", year, code, out, words)
		}
		if code, out, words := l.run(nil, "-impl", "own", "-run", "StoreFirst"); code != 0 || !strings.Contains(words, "with plain go test") {
			t.Errorf("%d: exit code %d\n%s%s", year, code, out, words)
		}
	}
}

func TestGoTestIncludesVet(t *testing.T) {
	t.Parallel()
	l := newLab(t, 2023, func(dir string) error {
		if err := put("note.go", badPrintf)(dir); err != nil {
			return err
		}
		return put("store_test.go", sharingTests)(dir)
	})
	for _, flags := range []string{"", "-real", "-real -count 2"} {
		code, out, words := l.run(nil, append(strings.Fields(flags), "-impl", "own", "-run", "StoreFirst")...)
		if code != 1 || strings.Contains(out, "PASS") || !strings.Contains(words, "go vet rejects package raft") || !strings.Contains(words, "note.go:5") {
			t.Errorf("%q: exit code %d\n%s%s", flags, code, out, words)
		}
	}
	_, out, _ := l.run(nil, "-impl", "own", "-run", "StoreFirst", "-json", "-")
	if log := read(t, document(t, out).GoTest.Log); !strings.Contains(log, "note.go:5") {
		t.Errorf("the log lacks the finding:\n%s", log)
	}
}

func TestGoTestRunsMapReduceOnce(t *testing.T) {
	t.Parallel()
	l := newLab(t, 2026, func(dir string) error {
		return os.WriteFile(filepath.Join(dir, "src", "mr", "store_test.go"), []byte(strings.Replace(sharingTests, "package raft", "package mr", 1)), 0o666)
	})
	for flags, runs := range map[string]int{"": 1, "-jobs 1": 2} {
		code, out, words := l.run(nil, append(strings.Fields(flags), "mr", "-impl", "own", "-run", "StoreFirst")...)
		if code != 0 || strings.Count(out, "... Passed") != runs || strings.Contains(words, "-virtual") {
			t.Errorf("%q: exit code %d\n%s%s", flags, code, out, words)
		}
	}
}

func TestGoTestInterruptedIsNoSuccess(t *testing.T) {
	t.Parallel()
	l := newLab(t, 2023, put("store_test.go", sharingTests))
	file := filepath.Join(t.TempDir(), "results.json")
	env := []string{"TMPDIR=" + l.tmp, "MARK=" + filepath.Join(t.TempDir(), "mark")}
	cmd := command(t, env, "test", "-lab", l.dir, "-run", "WaitsOnTheWallClock", "-json", file)
	out, err := cmd.StdoutPipe()
	if err == nil {
		err = cmd.Start()
	}
	if err != nil {
		t.Fatal(err)
	}
	titles := 0
	for lines := bufio.NewScanner(out); lines.Scan(); {
		if lines.Text() == "PASS" {
			t.Error("labrun printed PASS")
		}
		if strings.HasPrefix(lines.Text(), "Test: waiting") {
			if titles++; titles == 2 {
				_ = cmd.Process.Signal(syscall.SIGINT)
			}
		}
	}
	_ = cmd.Wait()
	d := document(t, read(t, file))
	if code := cmd.ProcessState.ExitCode(); code != 130 || d.Passed || !d.Interrupted || d.GoTest == nil {
		t.Errorf("exit code %d: %+v", code, d)
	}
	l.checkUntouched()
}

func TestAllEndsWithGoTest(t *testing.T) {
	t.Parallel()
	l := textbookLab(t, 2023, "", "")
	if err := put("note.go", badPrintf)(l.dir); err != nil {
		t.Fatal(err)
	}
	w := newWorkspace(t)
	w.dir = l.dir
	w.expect(1, `\ntest raft +ok\ncheck +ok\n(?s:.*)\ngo test raft +FAIL\n`, "all")
}

const taggedTest = `package raft

import "testing"

var hasTag bool

func TestTag(t *testing.T) { t.Log("the tag is", hasTag) }
`

func TestGoTestHonorsGOFLAGS(t *testing.T) {
	t.Parallel()
	l := newLab(t, 2023, func(dir string) error {
		const tagged = "//go:build mine\n\npackage raft\n\nfunc init() { hasTag = true }\n"
		return errors.Join(put("note.go", badPrintf)(dir), put("tag_test.go", taggedTest)(dir), put("mine_test.go", tagged)(dir))
	})
	settings := filepath.Join(t.TempDir(), "env") // as go env -w writes it
	const flags = "GOFLAGS=-vet=off -tags=mine -mod=vendor -json -run=None"
	if err := os.WriteFile(settings, []byte(flags+"\n"), 0o666); err != nil {
		t.Fatal(err)
	}
	for _, env := range [][]string{{flags}, {"GOFLAGS=", "GOENV=" + settings}} {
		code, out, words := l.run(env, "-impl", "own", "-run", "TestTag", "-v")
		if _, last, _ := strings.Cut(out, "no test of 6.5840/raft failed"); code != 0 || !strings.Contains(last, "the tag is true") {
			t.Errorf("%q: exit code %d\n%s%s", env, code, out, words)
		}
	}
}

// lockingTests pass alone. In one process the second waits for the lock that the first has kept.
const lockingTests = `package raft

import (
	"sync"
	"testing"
)

var kept sync.Mutex

func TestKeepsFirst(t *testing.T)  { kept.Lock() }
func TestKeepsSecond(t *testing.T) { kept.Lock() }
`

func TestHangInGoTestNamesTheBlockedLine(t *testing.T) {
	t.Parallel()
	l := newLab(t, 2023, put("keeps_test.go", lockingTests))
	code, out, words := l.run([]string{"GOFLAGS=-timeout=5s"}, "-impl", "own", "-run", "TestKeeps")
	for _, want := range []string{"timed out after 5s, in TestKeepsSecond", "sync.Mutex.Lock at raft/keeps_test.go:11"} {
		if code != 1 || !strings.Contains(out, want) {
			t.Errorf("exit code %d, want %q in\n%s%s", code, want, out, words)
		}
	}
}
