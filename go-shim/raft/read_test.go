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
		n := newNode(&Config{Profile: ProfileLab}, h, describeStorage(h), h, l, nil)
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

// unapplied is a core that gives every read an index that is never applied.
type unapplied struct {
	leaderless
	answered int
}

func (u *unapplied) Reads() ([]core.Read, error) {
	if u.answered == u.asked {
		return nil, nil
	}
	u.answered = u.asked
	return []core.Read{{Read: uint64(u.asked), Index: 1, HasIndex: 1}}, nil
}

func TestAbandonedReadsAreForgotten(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		u, h := &unapplied{fake: &fake{T: t, deadline: 1 << 40}}, &host{}
		n := newNode(&Config{Profile: ProfileLab}, h, describeStorage(h), h, u, nil)
		n.replica.reads.id = 0
		n.run(nil)
		for range 100 {
			ctx, cancel := context.WithTimeout(context.Background(), time.Second)
			n.Read(ctx)
			cancel()
		}
		n.Close()
		if r := n.replica; u.answered != 100 || len(r.reads.indexed) != 0 {
			t.Errorf("%d abandoned reads leave %d groups", u.answered, len(r.reads.indexed))
		}
	})
}
