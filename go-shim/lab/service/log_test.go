package service

import (
	"context"
	"errors"
	"runtime"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"pontoon.dev/go-shim/raft"
)

// outcome is what a Propose came to.
type outcome struct {
	result raft.Result
	err    error
}

// propose begins a Propose and returns where its outcome will be.
func (b *bench) propose(ctx context.Context, command string) <-chan outcome {
	c := make(chan outcome, 1)
	go func() {
		result, err := b.Propose(ctx, []byte(command))
		c <- outcome{result, err}
	}()
	synctest.Wait()
	return c
}

// expect waits for an outcome: a value, or an error.
func (b *bench) expect(what string, c <-chan outcome, want any) {
	b.Helper()
	synctest.Wait()
	got := <-c
	if err, fails := want.(error); fails && !errors.Is(got.err, err) || !fails && (got.err != nil || got.result.Value != want) {
		b.Errorf("%s: %+v, %v, want %v", what, got.result, got.err, want)
	}
}

// pending fails if there is an outcome already.
func (b *bench) pending(what string, c <-chan outcome) {
	b.Helper()
	synctest.Wait()
	select {
	case got := <-c:
		b.Errorf("%s: %+v, %v, want it to wait", what, got.result, got.err)
	default:
	}
}

// noTimer checks that no timer is set, since nobody waits.
func (b *bench) noTimer() {
	b.Helper()
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.polling {
		b.Error("a timer is set")
	}
}

var background = context.Background()

func TestAnEntryMayBeAppliedBeforeStartReturns(t *testing.T) {
	inBubble(t, func(b *bench) {
		b.peer.commitAtOnce(b.Log)
		commit := b.peer.started
		b.peer.started = func(d delivery) {
			commit(d)
			for range 1000 {
				runtime.Gosched() // the applier has all the time
			}
		}
		for i := range 3 {
			b.expect("propose", b.propose(background, "c"), i+1)
		}
	})
}

func TestOtherEntryAtTheIndex(t *testing.T) {
	inBubble(t, func(b *bench) {
		// The same command of another leader is another command.
		lost := b.propose(background, "mine")
		b.Command(1, entryOf(2, "mine"))
		b.expect("overwritten", lost, raft.ErrSuperseded)
		// All servers skip what no Log has started.
		for _, foreign := range []any{17, nil, []byte{}, []byte{0x80}} {
			lost = b.propose(background, "mine")
			b.Command(b.peer.next, foreign)
			b.expect("another program's entry", lost, raft.ErrSuperseded)
		}
		b.want("mine")
	})
}

func TestTermChange(t *testing.T) {
	inBubble(t, func(b *bench) {
		old := b.propose(background, "old")
		time.Sleep(time.Minute)
		b.pending("while nothing changes", old)
		b.peer.become(2, false)
		time.Sleep(2 * pollInterval)
		b.expect("new term", old, raft.ErrLeadershipLost)
		b.expect("as a follower", b.propose(background, "no"), raft.ErrNotLeader)
		// It can still be committed, and is executed then.
		b.Command(1, b.peer.last().command)
		b.want("old")
		// Leader again: what waits is of this term.
		b.peer.become(3, true)
		late := b.propose(background, "new")
		time.Sleep(time.Minute)
		b.pending("of the current term", late)
		b.peer.become(3, false) // the log has died
		time.Sleep(2 * pollInterval)
		b.expect("no leader any more", late, raft.ErrLeadershipLost)
	})
}

// An entry says that it is of the term before, and must not be taken for one
// that was lost with that term.
func TestTermChangesWhileACommandIsStarted(t *testing.T) {
	inBubble(t, func(b *bench) {
		first := b.propose(background, "first")
		b.peer.asked = func() {
			b.peer.asked = nil
			b.peer.become(3, true)
			b.peer.next = 0 // another leader's truncation in between
		}
		second := b.propose(background, "second")
		b.expect("first", first, raft.ErrLeadershipLost)
		b.expect("second", second, raft.ErrLeadershipLost)
		b.peer.next = 0
		third := b.propose(background, "third")
		b.Command(1, b.peer.entries[1].command)
		b.expect("third", third, raft.ErrSuperseded)
		b.want("second")
	})
}

func TestContext(t *testing.T) {
	inBubble(t, func(b *bench) {
		ctx, cancel := context.WithTimeout(background, time.Second)
		defer cancel()
		hasty := b.propose(ctx, "hasty")
		time.Sleep(time.Second)
		b.expect("timeout", hasty, context.DeadlineExceeded)
		b.expect("too late", b.propose(ctx, "never"), context.DeadlineExceeded)
		next := b.propose(background, "next")
		for _, d := range b.peer.entries {
			b.Command(d.index, d.command)
		}
		b.expect("the next one", next, 2)
		b.want("hasty next") // given up is not undone
	})
}

func TestStop(t *testing.T) {
	inBubble(t, func(b *bench) {
		waiting := b.propose(background, "waiting")
		b.Stop()
		b.Stop()
		b.expect("stopped", waiting, raft.ErrClosed)
		b.expect("afterwards", b.propose(background, "late"), raft.ErrClosed)
		<-b.Done()
		b.Command(1, b.peer.last().command)
		b.Install(9, entryOf(9, "nonsense"))
		b.want("")
		time.Sleep(2 * pollInterval)
		b.noTimer()
	})
}

func TestSnapshotOvertakes(t *testing.T) {
	inBubble(t, func(b *bench) {
		waiting := b.propose(background, "waiting")
		beyond := b.propose(background, "beyond")
		b.Install(1, entryOf(1, "journal other"))
		b.expect("within the snapshot", waiting, raft.ErrOvertaken)
		b.pending("beyond the snapshot", beyond)
		b.Command(2, b.peer.last().command)
		b.expect("beyond the snapshot", beyond, 2)
		b.Install(1, entryOf(1, "journal")) // behind: ignored
		b.want("other beyond")
		time.Sleep(2 * pollInterval)
		b.noTimer()
	})
}

func TestAnIndexIsAppliedOnce(t *testing.T) {
	inBubble(t, func(b *bench) {
		for _, index := range []int{1, 1, 3, 2, 3, 4} {
			b.Command(index, entryOf(1, strings.Repeat("x", index)))
		}
		b.want("x xxx xxxx")
	})
}
