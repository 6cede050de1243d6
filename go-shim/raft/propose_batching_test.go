//go:build go1.25

package raft

import (
	"testing"
	"testing/synctest"
	"time"
)

// applyGroup makes the applier begin a group of three entries, and returns the number of Saves so far.
func applyGroup(n *Node, machine *fake) uint64 {
	n.with(func() {
		for range 3 {
			machine.Start(0, []byte("group"))
		}
	})
	return n.Stats().Saves
}

func TestCommandsDuringAGroupShareOneWrite(t *testing.T) {
	onFake(t, func(n *Node, machine *fake, h *host) {
		next := make(chan struct{})
		h.apply = func(Entry) any { <-next; return nil }
		before := applyGroup(n, machine)
		for range 3 {
			if saves := n.Stats().Saves; saves != before {
				t.Errorf("%d writes before the group is applied", saves-before)
			}
			go n.Propose(machine.Context(), nil)
			n.Start(nil)
			synctest.Wait()
			next <- struct{}{}
			synctest.Wait()
		}
		if stats := n.Stats(); stats.Saves != before+1 || stats.Started != 6 {
			t.Errorf("want one more write than %d, with six commands: %+v", before, stats)
		}
		close(next)
	})
}

func TestSlowFSMDelaysAWriteByAtMostTheWindow(t *testing.T) {
	onFake(t, func(n *Node, machine *fake, h *host) {
		h.apply = func(Entry) any { time.Sleep(time.Second); return nil }
		before := applyGroup(n, machine)
		for i := range uint64(3) {
			go n.Propose(machine.Context(), nil)
			time.Sleep(windowMax)
			synctest.Wait()
			if saves := n.Stats().Saves - before; saves != i+1 {
				t.Errorf("%d writes after %d windows", saves, i+1)
			}
		}
		if _, err := n.Handle([]byte("request")); err != nil || time.Since(n.replica.timer.started) != 3*windowMax {
			t.Errorf("a request waited for the window: %v", err)
		}
	})
}

func TestLabSnapshotIsSavedWhenItReturns(t *testing.T) {
	onFake(t, func(n *Node, machine *fake, h *host) {
		h.save = func([]byte) error { time.Sleep(time.Second); return nil }
		if err := n.Snapshot(1, nil); err != nil || n.Stats().Saves != 1 {
			t.Errorf("%v, %+v", err, n.Stats())
		}
	})
}
