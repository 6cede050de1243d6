package main

import (
	"regexp"
	"testing"
)

// Timers that are due at once, set by several goroutines, must not crash the race
// detector in virtual time without a seed. A real race is reported with a seed, too.
func TestRaceDetectorWithTimersThatAreDue(t *testing.T) {
	t.Parallel()
	l := newLab(t, 2024, put("timers_test.go", `package raft

import (
	"sync"
	"testing"
	"time"
)

func TestDue3A(t *testing.T) {
	var fired sync.WaitGroup
	fired.Add(4 * 20000)
	for i := 0; i < 4; i++ {
		go func() {
			for j := 0; j < 20000; j++ {
				time.AfterFunc(0, fired.Done)
			}
		}()
	}
	fired.Wait()
}

func TestRacy3A(t *testing.T) {
	shared, done := 0, make(chan bool)
	time.AfterFunc(0, func() { shared++; done <- true })
	shared++
	<-done
}
`))
	if code, out, words := l.run(nil, "-virtual", "-race", "-seed", "off", "-run", "TestDue", "-count", "3", "-jobs", "1"); code != 0 {
		t.Errorf("exit code %d\n%s%s", code, out, words)
	}
	bothAccesses := regexp.MustCompile(`data race.*:\n.* by .*\n +raft/timers_test.go:2[45] .*\n(?s:.*)Previous .*\n +raft/timers_test.go:2[45] `)
	if code, out, words := l.run(nil, "-virtual", "-race", "-run", "TestRacy"); code != 1 || !bothAccesses.MatchString(out) {
		t.Errorf("exit code %d\n%s%s", code, out, words)
	}
}
