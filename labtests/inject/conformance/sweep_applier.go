package conformance

import (
	"slices"
	"time"

	"pontoon.dev/inject/conformance/rig"
)

// These scenarios send commands and snapshots to a follower that has not delivered the earlier ones yet.

var applierSweeps = []experiment{
	{"held-before-apply", snapshotInOrder, 3, heldBeforeApply},
	{"one-message-at-a-time", snapshotInOrder, 3, oneMessageAtATime},
}

// backlog is what piles up at a follower. Its methods never wait for that server, which may be holding its lock.
type backlog struct {
	c           *rig.Cluster
	follower    *rig.Server
	last        int  // the highest committed index
	hadSnapshot bool // in any round
}

func (b *backlog) nextRound() {
	b.c.NextRound()
	b.c.Sleep(instant)
	_, followers := currentLeader(b.c)
	b.follower = followers[0]
}

// commit has the other servers commit n commands, and returns them. The follower may have caused an election.
func (b *backlog) commit(n int) (others []*rig.Server) {
	others = without(b.c.Servers, b.follower)
	b.c.Require(b.c.Within(timerLimit, func() bool { return leaderOf(others...) != nil }), leaderChanged)
	b.last = commit(b.c, leaderOf(others...), n, others...)
	return others
}

func (b *backlog) addCommands(n int) {
	b.commit(n)
	b.c.Step("The leader has committed up to index %d, and is connected to %v.", b.last, b.follower)
	b.c.Sleep(instant)
}

func (b *backlog) addCommand() { b.addCommands(1) }

func (b *backlog) addBatch() { b.addCommands(3) }

func (b *backlog) addSnapshot() {
	c, s := b.c, b.follower
	c.Connect(without(c.Servers, s)...)
	others := b.commit(2)
	c.Sleep(instant) // for the reason in snapshot
	c.Step("%v has missed two commands. Snapshot(%d) is called on the others, and it is connected again.", s, b.last)
	c.Snapshot(b.last, others...)
	c.Sleep(instant)
	c.Connect(c.Servers...)
	since := time.Now()
	isNew := func(r *rig.Request) bool { return hasSnapshot(r) && !r.Sent.Before(since) && r.Term >= s.Term }
	wasSent := c.Within(2*time.Second, func() bool {
		return slices.ContainsFunc(c.Requests(others[0], s), isNew) || slices.ContainsFunc(c.Requests(others[1], s), isNew)
	})
	b.hadSnapshot = b.hadSnapshot || wasSent
	c.Assume(b.hadSnapshot, noSnapshot)
	c.Sleep(2 * instant)
}

// advance lets the paused service handle one message.
func (b *backlog) advance() {
	b.follower.ResumeService()
	b.follower.PauseService()
	b.c.Sleep(instant)
}

func (b *backlog) readOne() {
	b.c.Step("The service of %v reads one message.", b.follower)
	b.advance()
}

// heldBeforeApply finds a second sender on applyCh. A paused service hides it, because a channel keeps its waiting
// senders in order.
func heldBeforeApply(c *rig.Cluster) {
	running(c, c.Servers...)
	b := &backlog{c: c}
	for _, round := range []struct{ held, next func() }{
		{b.addCommand, b.addSnapshot},
		{b.addSnapshot, b.addCommand},
		{b.addSnapshot, b.addSnapshot},
	} {
		b.nextRound()
		c.Test("The next goroutine of %v that is about to send on applyCh is held.", b.follower)
		pause := c.PauseAtSend(b.follower)
		round.held()
		c.AppliesIf(c.Within(time.Second, func() bool { return pause.Held > 0 }), "no send on applyCh could be held")
		round.next()
		c.Step("That goroutine continues, and the cluster is given a new command.")
		pause.End()
		expectAgreement(c, c.Servers...)
	}
}

// oneMessageAtATime lets snapshots arrive while the applier waits to send a snapshot, and a command of a batch.
func oneMessageAtATime(c *rig.Cluster) {
	running(c, c.Servers...)
	b := &backlog{c: c}
	for _, round := range [][]func(){
		{b.addCommand, b.addSnapshot, b.addSnapshot, b.addCommand},
		{b.addBatch, b.addSnapshot, b.readOne, b.addCommand, b.readOne, b.addSnapshot, b.readOne, b.addCommand},
	} {
		b.nextRound()
		s := b.follower
		c.Test("The service of %v stops reading applyCh.", s)
		s.PauseService()
		for _, step := range round {
			step()
		}
		c.Step("The service of %v reads one message at a time. Then the cluster is given a new command.", s)
		for left := b.last - s.Applied; left > 0 && s.Applied < b.last; left-- {
			b.advance()
		}
		s.ResumeService()
		expectAgreement(c, c.Servers...)
	}
}
