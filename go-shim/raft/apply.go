package raft

import (
	"errors"
	"fmt"

	"pontoon.dev/go-shim/internal/core"
	"pontoon.dev/go-shim/internal/pending"
)

// applyBytes bounds what the applier takes from the core at once.
const applyBytes = 64 << 10

// apply is the applier: the goroutine that calls the FSM. It does not defer the unlock,
// because a panic of the FSM passes through here while mu is not held.
func (n *Node) apply(restore *core.Snapshot) {
	if restore != nil {
		n.restore(restore)
	}
	n.mu.Lock()
	if restore != nil && n.err == nil {
		n.applied = restore.Index
		n.settleReads()
	}
	for n.err == nil {
		batch, err := n.core.Apply(applyBytes)
		if err != nil && err != core.ErrNoWork {
			n.die(err)
			break
		}
		n.idle = err != nil
		if err == nil {
			n.several = len(batch.Entries) > 1
			if len(batch.Events) > 0 {
				n.now()
				n.tell(batch.Events)
			}
		}
		n.mu.Unlock()
		if err != nil {
			<-n.wake
		} else {
			n.deliver(batch)
		}
		n.mu.Lock()
		if err == nil && n.err == nil {
			n.hasApplied(batch)
		}
		n.core.ApplyDone()
	}
	id, cause := n.last.ID, n.err
	n.mu.Unlock()
	if cause != ErrClosed {
		n.logger.Error("raft: node died", "id", id, "error", cause)
	}
	if stopper, ok := n.fsm.(Stopper); ok {
		stopper.Stopped()
	}
	n.mu.Lock()
	n.leave()
	n.mu.Unlock()
}

// hasApplied does what follows from a batch that the FSM has applied. mu is held.
func (n *Node) hasApplied(batch *core.Apply) {
	n.applied = batch.Snapshot.Index
	if last := len(batch.Entries) - 1; last >= 0 {
		entry := &batch.Entries[last]
		n.applied = entry.Index
		if entry.Change {
			n.applyChange(entry)
		}
	}
	if len(n.reads.known) > 0 {
		n.settleReads()
	}
	n.saveIfDue()
}

// wakeApplier wakes the applier if it waits. mu is held.
func (n *Node) wakeApplier() {
	if n.idle {
		n.idle = false
		n.wake <- struct{}{}
	}
}

// deliver gives a batch to the FSM. mu is not held: the core keeps the batch
// as it is until the applier, which is also a user of the core, asks for more.
func (n *Node) deliver(batch *core.Apply) {
	if s := batch.Snapshot; s.Index > 0 {
		n.restore(&s)
		n.calls.Fail(ErrOvertaken, func(c *pending.Call) bool { return c.Index <= s.Index })
		return
	}
	for i := range batch.Entries {
		entry := &batch.Entries[i]
		if n.ended() {
			return
		}
		var value any
		if entry.Change {
			return // it is the last one, and applied with the lock
		}
		if !entry.Noop {
			value = n.fsm.Apply(Entry{Index: entry.Index, Term: entry.Term, Command: clone(entry.Data)})
		}
		n.calls.Applied(entry.Index, entry.Term, value, ErrSuperseded)
	}
}

// restore gives a snapshot to the FSM.
func (n *Node) restore(stored *core.Snapshot) {
	if n.ended() {
		return
	}
	snapshot, err := n.restored(stored)
	if file, ok := snapshot.State.(*checked); ok {
		_, stop := n.whileOpen(file.file)
		defer stop()
	}
	if err == nil {
		err = n.fsm.Restore(snapshot)
	}
	if file, ok := snapshot.State.(*checked); ok {
		err = errors.Join(err, file.close())
	}
	if err != nil {
		n.mu.Lock()
		n.end(fmt.Errorf("%w: %w", ErrRestore, err))
		n.mu.Unlock()
	}
}

// ended tells whether done is closed.
func (n *Node) ended() bool {
	select {
	case <-n.done:
		return true
	default:
		return false
	}
}

// clone copies what the library owns; nil if it is empty.
func clone(b []byte) []byte {
	if len(b) == 0 {
		return nil
	}
	own := make([]byte, len(b)) // faster than bytes.Clone for short commands
	copy(own, b)
	return own
}
