package raft

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"pontoon.dev/go-shim/internal/core"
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

func TestSlowFSMDelaysAWriteByAtMostTheHold(t *testing.T) {
	onFake(t, func(n *Node, machine *fake, h *host) {
		h.apply = func(Entry) any { time.Sleep(time.Second); return nil }
		before := applyGroup(n, machine)
		for i := range uint64(3) {
			go n.Propose(machine.Context(), nil)
			time.Sleep(holdMax)
			synctest.Wait()
			if saves := n.Stats().Saves - before; saves != i+1 {
				t.Errorf("%d writes after %d holds", saves, i+1)
			}
		}
		if _, err := n.Handle([]byte("request")); err != nil || time.Since(n.replica.timer.started) != 3*holdMax {
			t.Errorf("a request waited for the hold: %v", err)
		}
	})
}

func TestRoundIsNotHeldForAnFSMThatIsSlowerThanARound(t *testing.T) {
	onFake(t, func(n *Node, machine *fake, h *host) {
		h.apply = func(Entry) any { time.Sleep(time.Millisecond); return nil }
		applyGroup(n, machine)
		time.Sleep(3 * time.Millisecond)
		synctest.Wait()
		before := applyGroup(n, machine)
		go n.Propose(machine.Context(), nil)
		synctest.Wait()
		if saves := n.Stats().Saves - before; saves != 1 {
			t.Errorf("%d writes while the FSM is busy", saves)
		}
	})
}

func TestLabSnapshotIsSavedWhenItReturns(t *testing.T) {
	onFake(t, func(n *Node, machine *fake, h *host) {
		if _, err := n.Propose(context.Background(), nil); err != nil {
			t.Fatal(err)
		}
		saves := n.Stats().Saves
		h.save = func([]byte) error { time.Sleep(time.Second); return nil }
		if err := n.Snapshot(1, nil); err != nil || n.Stats().Saves != saves+1 {
			t.Errorf("%v, %+v", err, n.Stats())
		}
	})
}

// confirmer is a leader whose reads need a round, which the test confirms.
type confirmer struct {
	*fake
	node    *Node
	asked   []uint64
	results []core.Read
}

func (c *confirmer) Read(_, read uint64) (core.Step, error) {
	c.asked = append(c.asked, read)
	c.early = append(c.early, core.Message{To: 2, Data: []byte("heartbeat")})
	return c.step()
}

func (c *confirmer) Reads() (results []core.Read, err error) {
	results, c.results = c.results, nil
	return results, nil
}

// input changes the core as an input would, and waits until the node has reacted.
func (c *confirmer) input(change func()) {
	defer synctest.Wait()
	c.node.mu.Lock()
	defer c.node.mu.Unlock()
	c.node.replica.now()
	change()
	step, err := c.step()
	step.Reads = len(c.results) > 0
	c.node.replica.advance(step, err)
}

func (c *confirmer) confirm(request int) {
	c.input(func() { c.results = []core.Read{{Read: c.asked[request], HasIndex: 1}} })
}

// commit commits entries, and gives the core a request for the next batch.
func (c *confirmer) commit(entries int) {
	c.input(func() {
		for range entries {
			c.Start(0, nil)
		}
		c.stable = len(c.log)
	})
	c.input(func() { c.early = append(c.early, core.Message{To: 2, Data: []byte("entries")}) })
}

// read begins a Read. The result has an element when that has succeeded.
func (c *confirmer) read() chan struct{} {
	done := make(chan struct{}, 1)
	go func() {
		if c.node.Read(c.Context()) == nil {
			done <- struct{}{}
		}
	}()
	synctest.Wait()
	return done
}

func (c *confirmer) expect(when string, batches uint64, requests int) {
	c.Helper()
	synctest.Wait()
	got := c.node.Stats().Batches
	c.node.mu.Lock()
	defer c.node.mu.Unlock()
	if got != batches || len(c.asked) != requests {
		c.Errorf("%s: %d batches and %d requests for reads, want %d and %d", when, got, len(c.asked), batches, requests)
	}
}

// onConfirmer runs f with an FSM that applies nothing until applied is closed.
func onConfirmer(t *testing.T, f func(c *confirmer, h *host, applied chan struct{})) {
	synctest.Test(t, func(t *testing.T) {
		c, applied := &confirmer{fake: &fake{T: t, deadline: 100}}, make(chan struct{})
		c.state.Role, c.state.Term = core.Leader, 1
		h := &host{apply: func(Entry) any { <-applied; return nil }}
		c.node = newNode(&Config{Profile: ProfileLab}, h, describeStorage(h), h, c, nil)
		c.node.run(nil)
		defer c.node.Close()
		synctest.Wait()
		f(c, h, applied)
	})
}

func TestOneRoundServesTheWritesAndReadsThatWaitedForACommit(t *testing.T) {
	onConfirmer(t, func(c *confirmer, _ *host, applied chan struct{}) {
		c.commit(2)
		go c.node.Propose(c.Context(), nil)
		first, second := c.read(), c.read()
		c.expect("during the hold", 0, 0)
		close(applied)
		c.expect("after the hold", 1, 1)
		c.confirm(0)
		if started := c.node.Stats().Started; started != 1 || len(first) != 1 || len(second) != 1 {
			t.Errorf("%d commands are appended, and %d reads have returned", started, len(first)+len(second))
		}
	})
}

func TestRoundIsNotHeldForOneCaller(t *testing.T) {
	onConfirmer(t, func(c *confirmer, _ *host, applied chan struct{}) {
		defer close(applied)
		c.commit(1)
		c.expect("while the FSM applies one entry", 1, 0)
	})
}

func TestRoundIsNotHeldWhileAFollowersCallersWait(t *testing.T) {
	onConfirmer(t, func(c *confirmer, _ *host, applied chan struct{}) {
		defer close(applied)
		c.input(func() {
			c.state.LastIndex = 2
			c.node.replica.proposals.forwarded.add(2, 1, 0)
		})
		c.commit(2)
		c.expect("while the FSM applies a forwarded command", 1, 0)
	})
}

func TestReadIsNotAnsweredByAnEarlierRound(t *testing.T) {
	onConfirmer(t, func(c *confirmer, _ *host, _ chan struct{}) {
		early, late := c.read(), c.read()
		c.confirm(0)
		if len(early) != 1 || len(late) != 0 {
			t.Fatalf("after the first round, the early read has %d results, and the late one %d", len(early), len(late))
		}
		c.confirm(0)
		if c.expect("after a copy of that reply", 2, 2); len(late) != 0 {
			t.Fatal("a copy of the first reply has answered the late read")
		}
		if c.confirm(1); len(late) != 1 {
			t.Error("the late read has not returned after its own round")
		}
	})
}

func TestReadDoesNotWaitForASave(t *testing.T) {
	onConfirmer(t, func(c *confirmer, h *host, applied chan struct{}) {
		close(applied)
		saved := make(chan struct{})
		defer close(saved)
		h.save = func([]byte) error { <-saved; return nil }
		c.input(func() {}) // a service would ask the core for its members at this change of role
		c.input(c.node.becomeService)
		c.node.Start(nil)
		synctest.Wait()
		c.read()
		c.expect("at the start of the Save", 0, 1)
	})
}

func TestHoldDelaysAHeartbeatByAtMostTheTimersGrid(t *testing.T) {
	onConfirmer(t, func(c *confirmer, _ *host, applied chan struct{}) {
		defer close(applied)
		r := c.node.replica
		c.input(func() { r.heartbeat, c.deadline = 16*time.Millisecond, 1 })
		c.commit(2)
		time.Sleep(time.Millisecond)
		c.expect("when the commit index is due", 0, 0)
		time.Sleep(r.grid())
		c.expect("after the grid's interval", 1, 0)
	})
}
