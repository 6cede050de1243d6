package main

import "testing"

// checkerSource has the two places at which labrun charges a linearizability checker.
const checkerSource = `package search

func cacheContains(cache []int, state int) bool {
	for _, visited := range cache {
		if visited == state {
			return true
		}
	}
	return false
}

func Visited(cache []int) bool { return cacheContains(cache, -1) }
`

const modelSource = `package register

var Model = struct{ Step func(state, input, output int) (bool, int) }{
	Step: func(state, input, output int) (bool, int) { return true, state },
}
`

const checkerTest = `package kvraft

import (
	"testing"
	"time"

	"6.5840/register"
	"6.5840/search"
)

func TestCheckerTime4A(t *testing.T) {
	for _, c := range []struct{ keys, steps, cached int }{{1, 100000, 0}, {1, 100, 33300}, {3, 100000, 0}, {6, 50000, 0}} {
		cache, start, done := make([]int, c.cached), time.Now(), make(chan bool)
		for key := 0; key < c.keys; key++ {
			go func() {
				for i := 0; i < c.steps; i++ {
					register.Model.Step(0, 0, 0)
					search.Visited(cache)
				}
				done <- true
			}()
		}
		for key := 0; key < c.keys; key++ {
			<-done
		}
		if took := time.Since(start); took < 90*time.Millisecond || took > 110*time.Millisecond {
			t.Errorf("%+v took %v", c, took)
		}
	}
}
`

// Each case is a tenth of a second of the checker's work on three CPUs, and takes as long in
// virtual time.
func TestSeededCheckerIsChargedForStepsAndComparisons(t *testing.T) {
	t.Parallel()
	l := newLab(t, 2024, func(dir string) error {
		return writeAll(dir, "src/search/search.go", checkerSource, "src/register/model.go", modelSource, "src/kvraft/checker_test.go", checkerTest)
	})
	if code, out, words := l.run(nil, "kvraft", "-run", "CheckerTime", "-seed", "1"); code != 0 {
		t.Errorf("exit code %d\n%s%s", code, out, words)
	}
}
