package main

import (
	"regexp"
	"testing"
)

// checkerSource has the places at which labrun edits a linearizability checker.
const checkerSource = `package search

import "time"

func cacheContains(cache []int, state int) bool {
	for _, visited := range cache {
		if visited == state {
			return true
		}
	}
	return false
}

func Visited(cache []int) bool { return cacheContains(cache, -1) }

func CheckOperationsTimeout(results chan bool, timeout time.Duration) bool {
	select {
	case result := <-results:
		return result
	case <-time.After(timeout):
		return true
	}
}
`

const modelSource = `package register

var Model = struct {
	Partition func(keys [][]int) [][]int
	Step      func(state, input, output int) (bool, int)
}{
	Partition: partition,
	Step:      func(state, input, output int) (ok bool, next int) { return state == output, state },
}

type state int

// Shadowed must compile, although its parameter hides the type of a result.
var Shadowed = struct {
	Step func(state, int, int) (bool, state)
}{Step: func(state state, _, _ int) (bool, state) { return true, state }}

var Blank = struct {
	Step func(int, int, int) (bool, int)
}{Step: func(_, _, _ int) (_ bool, next int) { return true, 0 }}

func partition(keys [][]int) [][]int { return keys }
`

const checkerTest = `package kvsrv

import (
	"testing"
	"time"

	"6.5840/register"
	"6.5840/search"
)

func TestCheckerTime(t *testing.T) {
	for _, c := range []struct{ keys, operations, output, steps, cached int }{
		{1, 10, 0, 250000, 0},   // allowed steps
		{1, 10, 1, 2000000, 0},  // steps that the model rejects
		{1, 3840, 0, 100000, 0}, // a long history
		{1, 10, 0, 100, 40000},  // comparisons
		{8, 10, 0, 250000, 0},   // each key has a CPU
	} {
		keys := make([][]int, c.keys)
		for i := range keys {
			keys[i] = make([]int, c.operations*(1+100*i))
		}
		cache, start, done := make([]int, c.cached), time.Now(), make(chan bool)
		for range register.Model.Partition(keys) {
			go func() {
				for i := 0; i < c.steps; i++ {
					register.Model.Step(0, 0, c.output)
					search.Visited(cache)
				}
				done <- true
			}()
		}
		for range keys {
			<-done
		}
		if took := time.Since(start); took < 18*time.Millisecond || took > 22*time.Millisecond {
			t.Errorf("%+v took %v", c, took)
		}
	}
}
`

const timeoutsTest = `package kvsrv

import (
	"fmt"
	"testing"
	"time"

	"6.5840/search"
)

func TestTimeoutIsSilent(t *testing.T) { search.CheckOperationsTimeout(nil, time.Second) }

func TestTimeoutIsPrinted(t *testing.T) {
	fmt.Println("info: linearizability check timed out")
}

func TestTimeoutIsLogged(t *testing.T) { t.Log("the linearizability check ran out of time") }

func TestTimeoutIsMet(t *testing.T) {
	results := make(chan bool, 1)
	results <- true
	search.CheckOperationsTimeout(results, time.Second)
}
`

func labWithChecker(t *testing.T) *lab {
	return newLabEvenIfShort(t, 2024, func(dir string) error {
		return writeAll(dir, "src/search/search.go", checkerSource, "src/register/model.go", modelSource,
			"src/kvsrv/checker_test.go", checkerTest, "src/kvsrv/timeouts_test.go", timeoutsTest)
	})
}

// Each case is 20 ms of the checker's work on a fast machine, and takes as long in virtual time.
func TestSeededCheckerIsChargedForStepsAndComparisons(t *testing.T) {
	t.Parallel()
	if code, out, words := labWithChecker(t).run(nil, "kvsrv", "-run", "CheckerTime", "-seed", "1"); code != 0 {
		t.Errorf("exit code %d\n%s%s", code, out, words)
	}
}

func TestChecksThatTimeOutAreCounted(t *testing.T) {
	t.Parallel()
	builds(t)
	l := labWithChecker(t)
	code, out, words := l.run(nil, "kvsrv", "-run", "TestTimeoutIs", "-count", "2", "-json", "-")
	want := `6 runs passed only because the linearizability check timed out \(TestTimeoutIsSilent 2, TestTimeoutIsPrinted 2, TestTimeoutIsLogged 2\)\nPASS\n`
	if code != 0 || !regexp.MustCompile(want).MatchString(words) {
		t.Fatalf("exit code %d\n%s%s", code, out, words)
	}
	d := decode(t, []byte(out))
	if d.CheckTimeouts != 6 || !d.Passed {
		t.Errorf("%d timeouts in\n%s", d.CheckTimeouts, out)
	}
	for _, run := range d.Runs {
		if run.CheckTimedOut == (run.Test == "TestTimeoutIsMet") {
			t.Errorf("%+v", run)
		}
	}
}
