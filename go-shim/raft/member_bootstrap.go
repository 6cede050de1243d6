package raft

import (
	"context"
	"fmt"
	"time"

	"pontoon.dev/go-shim/internal/core"
)

// bootstrap implements internals.Bootstrap. It takes the writer's turn to store the first entry, and then
// replaces the core, as a restart would. The old core has made no promise, because its term is 0.
func (n *Node) bootstrap(ctx context.Context, config Config, address string) error {
	first := firstChange(Member{ID: config.ID, Address: address})
	c, err := config.core()
	if err != nil {
		return err
	}
	c.Delivery = deliveryOf(n.transport)
	err = n.await(ctx, func(r *replica) (bool, error) {
		if r.refresh(); r.state.Term > 0 {
			return false, ErrNotEmpty
		} else if r.disk.lost != nil {
			return false, r.disk.lost
		} else if r.writer.isBusy {
			return false, nil
		}
		r.writer.isBusy, r.writer.batch.work, r.writer.batch.change = true, nil, nil
		r.retain()
		return true, nil
	})
	if err != nil {
		return err
	}
	if err = n.storage.Save(first); err != nil {
		err = fmt.Errorf("%w: %w", ErrStorage, err)
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	r := n.replica
	if err == nil && r.err == nil {
		err = r.replaceCore(c, n.storage, &Stored{Term: first.Term, Entries: first.Entries})
	}
	r.finishBatch(err)
	return r.err
}

func (r *replica) replaceCore(config core.Config, storage *describedStorage, stored *Stored) error {
	machine, err := storage.makeCore(config, stored.core()) // its election timeout counts from the start of the node
	if err != nil {
		return makeError(err)
	}
	r.core.Free()
	r.core = machine
	for id := range r.requests.waiting {
		r.requests.complete(id, nil, errBusy)
	}
	r.addresses.Propose(1, changesIn(stored.Entries))
	if r.updateIdentity(); r.err == nil {
		r.advance(r.core.Tick(r.now()))
	}
	return nil
}

// electFirstLeader makes the only member of a new cluster start its election now. If ctx ends first,
// the election timeout starts it.
func (n *Node) electFirstLeader(ctx context.Context) {
	if err := n.WaitApplied(ctx, 1); err != nil { // the first entry makes the server a voter
		return
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	n.replica.skipToElection()
}

// skipToElection moves the node's clock to the election deadline, because the core has no other way to
// start an election. The cluster has never had a leader, so no lease depends on this clock.
func (r *replica) skipToElection() {
	isBeforeFirstElection := r.state.Role == core.Follower && r.state.Term == 1
	if r.err != nil || !isBeforeFirstElection || r.timer.deadline == core.NoDeadline {
		return
	}
	skipped := max(time.Duration(r.timer.deadline)*time.Millisecond-time.Since(r.timer.started), 0)
	r.timer.started = r.timer.started.Add(-skipped)
	r.timer.armed = noDeadline // the timer was set by the old clock
	// Work in progress must not appear to have stalled.
	r.writer.busySince += skipped
	r.applier.busySince += skipped
	r.advanceNow(r.core.Tick(r.now()))
}

// saveInitialState takes the first snapshot of an only member. Its FSM may have held data before the first entry, which no
// other server could get from the log. That snapshot keeps no entries, so every server that joins restores it or a later one.
func (n *Node) saveInitialState(ctx context.Context) error {
	if n.files == nil || n.state().SnapshotIndex > 0 || !n.isAlone() {
		return nil
	}
	if _, _, err := n.takeSnapshot(ctx); err != nil {
		return fmt.Errorf("raft: saving the state from which the other servers start: %w", err)
	}
	return nil
}
