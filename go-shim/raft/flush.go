package raft

import (
	"fmt"
	"math"
	"runtime"
	"slices"
	"time"

	"pontoon.dev/go-shim/internal/core"
	"pontoon.dev/go-shim/internal/stack"
)

// flushRounds is how many batches a caller's goroutine does before it hands over
// to a new one. What the caller has brought is done by then: it is in the first
// batch, or in the second if the first was under way.
const flushRounds = 2

// advance notes what the core waits for after an input, and does its work in
// this goroutine unless another one is at it. mu is held, and is released
// meanwhile.
func (n *Node) advance(step core.Step, err error) {
	if err != nil {
		n.die(err)
		return
	}
	n.stepped(step)
	n.failEarlierTerms()
	if n.ready && !n.flushing {
		n.enter()
		if step.Apply {
			n.yield()
		}
		n.flush(flushRounds)
	}
}

// advanceLater is advance for Start and Propose, whose callers are not to wait for
// storage. It leaves the work to a new goroutine; the commands that are started
// until that runs share its batch.
func (n *Node) advanceLater(step core.Step) {
	n.stepped(step)
	if n.ready && !n.flushing {
		n.enter()
		go n.flushOn()
	}
}

// stepped notes what the core waits for. mu is held.
func (n *Node) stepped(step core.Step) {
	n.tell(step.Events)
	n.ready = step.Work
	n.deadline = step.DeadlineMS
	if step.Apply {
		n.wakeApplier()
	}
	if step.Reads {
		n.takeReads()
	}
	n.arm()
	if step.Identity && n.err == nil {
		n.updateIdentity()
	}
}

// tell records what the core tells, before anything that follows from it leaves
// the node. It happened at a time that the node knows, because asking for the time is
// dear. mu is held.
func (n *Node) tell(events []core.Event) {
	if len(events) > 0 {
		n.observer.Told(events, n.started.Add(n.clock))
	}
}

// tellRest records what was put off to the batch that will not come any more.
// The time given is past, so that nothing else happens. mu is held.
func (n *Node) tellRest() {
	if n.observer != nil {
		if step, err := n.core.Tick(0); err == nil {
			n.tell(step.Events)
		}
	}
}

// enter makes the caller the flusher, or somebody that it starts.
func (n *Node) enter() {
	n.flushing = true
	n.users++
}

// flushOn is the goroutine that goes on where a caller stopped.
func (n *Node) flushOn() {
	stack.Grow()
	n.mu.Lock()
	defer n.mu.Unlock()
	n.yield()
	n.flush(math.MaxInt)
}

// yield lets other goroutines run before a batch is taken, if the FSM was given
// several commands at once: their clients are about to come back with the next
// ones, which then share the batch. Without it 64 clients take seven times as
// long; with a single client it would only cost time. mu is held, and released
// meanwhile.
func (n *Node) yield() {
	if n.several {
		n.mu.Unlock()
		runtime.Gosched()
		n.mu.Lock()
	}
}

// flush does the core's work, batch after batch. mu is held; it is released
// meanwhile, and what comes in then makes up the next batch.
func (n *Node) flush(rounds int) {
	for ; n.ready && n.err == nil; rounds-- {
		if rounds == 0 {
			go n.flushOn()
			return
		}
		n.round()
	}
	n.flushing = false
	if n.err == nil {
		if len(n.waiting) > 0 {
			n.refuse()
		}
		n.arm()
	}
	n.leave()
}

// reply is an answer on its way to its Handle call.
type reply struct {
	ticket uint64
	data   []byte
}

// round does one batch. mu is held, and released in between.
func (n *Node) round() {
	n.startAll()
	n.ready = false
	work, err := n.core.Work(n.latest())
	if err == core.ErrNoWork {
		return
	}
	if err != nil {
		n.die(err)
		return
	}
	n.tell(work.Events)
	change := n.toSave(work)
	err = n.work(work, change)
	n.stats.Batches++
	if n.err != nil {
		return
	}
	if err != nil {
		n.end(fmt.Errorf("%w: %w", ErrStorage, err))
		return
	}
	now := n.now()
	if change != nil {
		n.hasSaved(change)
	}
	step, err := n.core.WorkDone(now, work.Sequence)
	if err != nil {
		n.die(err)
		return
	}
	// First, so that a trace has what is durable before the answers that tell it.
	n.stepped(step)
	for i := range n.replies {
		n.answer(n.replies[i].ticket, n.replies[i].data, nil)
	}
	clear(n.replies)
}

// toSave is what storage has to do in a batch; nil for nothing. A server that asks others,
// and has had nothing to store for a while, has the same term and vote stored again: where a
// leader's disk hangs, its heartbeats then end, and another server is elected. mu is held.
func (n *Node) toSave(work *core.Work) *Change {
	if work.Persist != nil {
		n.saving = n.clock
		change := n.change.set(work.Persist)
		n.proposeAddresses(change.EntriesFrom, change.Entries)
		return change
	}
	asks := func(m core.Message) bool { return !m.IsReply }
	if !n.probes || n.clock-n.saving < n.patience/2 || !slices.ContainsFunc(work.Early, asks) && !slices.ContainsFunc(work.Messages, asks) {
		return nil
	}
	n.saving = n.clock
	c := &n.change
	c.Snapshot, c.EntriesFrom, c.Entries = StoredSnapshot{}, 0, c.Entries[:0]
	return c
}

// hasSaved counts a Save. mu is held.
func (n *Node) hasSaved(change *Change) {
	n.stats.Saves++
	n.stats.SaveTime += n.clock - n.saving
	if n.files != nil && change.Snapshot.Index > 0 {
		n.clean(change.Snapshot.Index)
	}
}

// work does what a batch says: early requests, storage, then everything that
// has to wait for storage. mu is held, and released meanwhile.
func (n *Node) work(work *core.Work, change *Change) (err error) {
	n.isSaving = change != nil
	if n.files != nil {
		n.address = n.addresses[n.last.ID]
	}
	n.mu.Unlock()
	returned := false
	defer func() {
		n.mu.Lock()
		n.isSaving = false
		if !returned {
			n.panicked()
		}
	}()
	n.send(work.Early)
	if change != nil {
		err = n.storage.Save(change)
	}
	if err == nil {
		n.send(work.Messages)
		n.copyReplies(work.Messages)
	}
	returned = true
	return err
}

// panicked ends the node: whoever recovers from a panic of the storage or the
// transport must not find one that waits for ever. mu is held.
func (n *Node) panicked() {
	n.end(fmt.Errorf("%w: it panicked", ErrStorage))
	n.flushing = false
	n.leave()
}

// send gives the requests among messages to the transport, each with memory of
// its own: they outlive the batch. mu is not held.
func (n *Node) send(messages []core.Message) {
	if len(messages) == 0 {
		return
	}
	n.sending.Lock()
	defer n.sending.Unlock()
	for i := range messages {
		if n.ended() {
			return
		}
		if messages[i].IsReply {
			continue
		}
		to, ticket, request := messages[i].To, messages[i].Ticket, clone(messages[i].Data)
		if messages[i].Kind == core.InstallSnapshot && n.files != nil {
			request = introduce(n.address, request)
		}
		n.transport.Send(to, request, func(reply []byte, err error) {
			n.answered(to, ticket, reply, err)
		})
	}
}

// copyReplies copies the replies among messages.
func (n *Node) copyReplies(messages []core.Message) {
	n.replies = n.replies[:0]
	for i := range messages {
		if messages[i].IsReply {
			n.replies = append(n.replies, reply{messages[i].Ticket, clone(messages[i].Data)})
		}
	}
}

// die ends the node for a failure of its core.
func (n *Node) die(err error) {
	n.end(fmt.Errorf("%w: %w", ErrInvariant, err))
}

// arm makes the timer fire at the core's deadline, or earlier: most inputs only
// put the deadline off, and then cost no timer operation. While a batch is under
// way a tick can do nothing, so the flusher arms the timer at its end. mu is held.
func (n *Node) arm() {
	if n.flushing || n.deadline >= n.armed {
		return
	}
	n.armed = n.deadline
	wait := time.Duration(n.deadline)*time.Millisecond - time.Since(n.started)
	if n.beat > 0 && wait > n.beat/2 {
		wait = n.onBeat(wait)
	}
	// In a synctest bubble, timers that are due at once can crash Go's race detector.
	wait = max(wait, time.Nanosecond)
	if n.timer == nil {
		n.timer = time.AfterFunc(wait, n.tick)
	} else {
		n.timer.Reset(wait)
	}
}

// onBeat changes a wait a little, so that the timers of many nodes fire together: their
// heartbeats share the transport's writes, and the processors wake up once. A heartbeat is
// late. An election timer is early, and tick arms it again if nobody has put it off.
func (n *Node) onBeat(wait time.Duration) time.Duration {
	beat := max(n.beat/16, 1)
	past := time.Duration(time.Now().Add(wait).UnixNano()) % beat
	if n.last.Role == core.Leader {
		return wait + beat - past
	}
	return wait - past
}

// tick is the timer's goroutine.
func (n *Node) tick() {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.err != nil {
		return
	}
	n.armed = core.NoDeadline
	now := n.now()
	if now < n.deadline {
		n.arm()
		return
	}
	n.stats.Ticks++
	step, err := n.core.Tick(now)
	if err == nil && !step.Work {
		step.DeadlineMS = max(step.DeadlineMS, now+1)
	}
	n.look()
	n.failAfterStepDown()
	n.advance(step, err)
}
