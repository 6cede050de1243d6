//go:build go1.25

package raft

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"pontoon.dev/go-shim/internal/core"
)

// leaderless is a core that knows no leader to ask.
type leaderless struct {
	*fake
	asked int
}

func (l *leaderless) Read(_, read uint64) (core.Step, error) {
	l.asked++
	step, err := l.step()
	step.Reads = true
	return step, err
}

func (l *leaderless) Reads() ([]core.Read, error) {
	return []core.Read{{Read: uint64(l.asked)}}, nil
}

// Without a leader the question is repeated 200 times a second, as long as somebody waits.
func TestNobodyAsksForReadsThatWereGivenUp(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l, h := &leaderless{fake: &fake{T: t, deadline: 1 << 40}}, &host{}
		n := newNode(&Config{Profile: ProfileLab}, h, h, h, l, nil)
		n.replica.reads.id = 0
		n.run(nil)
		defer n.Close()
		ctx, cancel := context.WithTimeout(context.Background(), time.Second)
		defer cancel()
		if err := n.Read(ctx); !errors.Is(err, context.DeadlineExceeded) || l.asked < 10 {
			t.Errorf("after %d questions: %v", l.asked, err)
		}
		before := l.asked
		time.Sleep(time.Minute)
		if l.asked > before+1 {
			t.Errorf("%d questions for nobody", l.asked-before)
		}
	})
}
