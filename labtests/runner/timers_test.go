package main

import (
	"strings"
	"testing"
)

const resetsATimer = `package raft

import "time"

func wait() { t := time.NewTimer(time.Hour); t.Reset(time.Second); <-t.C }
`

func TestVerdictOnTimersNamesItsGo(t *testing.T) {
	t.Parallel()
	l := newLabEvenIfShort(t, 2023, func(dir string) error {
		if err := put("timer.go", resetsATimer)(dir); err != nil {
			return err
		}
		return put("store_test.go", sharingTests)(dir)
	})
	for run, wantCode := range map[string]int{"StoreFirst": 0, "Store": 1} {
		code, out, words := l.run(nil, "-impl", "own", "-run", run, "-real")
		_, notice, _ := strings.Cut(out, "\nlabrun: this verdict holds for Go 1.27 or later")
		namesLine := strings.Contains(notice, "/src/raft/timer.go:5 calls Reset")
		if code != wantCode || !namesLine || !strings.HasSuffix(notice, "/src/raft test -run "+run+"\n") || strings.Count(out, "GOTOOLCHAIN=go1.26") != 1 {
			t.Errorf("exit code %d\n%s%s", code, out, words)
		}
	}
}

func TestFailedCheckOnTimersNamesItsGo(t *testing.T) {
	t.Parallel()
	l := textbookLab(t, 2023, "args.LastLogTerm == lastTerm", "time.NewTimer(time.Hour).Stop()")
	code, out, words := l.check("-run", "candidate-newer-log")
	if code != 1 || !strings.Contains(out, "\nFAIL\t") || strings.Count(out, "labrun: this verdict holds for Go 1.27 or later") != 1 {
		t.Errorf("exit code %d\n%s%s", code, out, words)
	}
}
