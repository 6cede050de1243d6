package raft

import (
	"fmt"
	"log/slog"
	"math"
	"time"

	"pontoon.dev/go-shim/internal/space"
)

// The volume of a DurableFSM may hold little more than one snapshot file. A follower that downloads that file also
// needs the entries after it, so they may use most of the log's reserve. Commands wait only if they would use
// it up before the download ends.

var errPaced = fmt.Errorf("%w while a follower downloads a snapshot, because the volume is nearly full: wait, or enlarge it", errLogFull)

// transferSpace is a transfer's claim to the reserve.
type transferSpace struct {
	hasLostEntries bool
	pace           space.Pace
	heldSince      time.Duration // 0 unless commands wait
	hasHeld        bool
	isTooSlow      bool // commands have waited for an election timeout, and do not wait for this transfer again
}

// protectedTransfers returns the transfers that may use the reserve.
func (r *replica) protectedTransfers() (protected []*transfer) {
	if !r.durable.isEnabled || r.space.logDir == "" {
		return nil
	}
	for _, t := range r.uploads.transfers {
		isOffer := t.name == "" && !t.isInstalled
		if !isOffer && !t.hasLostEntries {
			protected = append(protected, t)
		}
	}
	return protected
}

// protectEntries tells all groups on the disk if a transfer needs kept entries. On a short volume, it gives up
// the older ones.
func (n *Node) protectEntries() {
	first, isShort := uint64(math.MaxUint64), false
	n.unlessStopped(func(r *replica) {
		for _, t := range r.protectedTransfers() {
			first = min(first, t.index+1)
		}
		isShort = r.space.log.IsShort()
	})
	if first == math.MaxUint64 {
		return
	}
	n.storage.Log.Protect(2 * n.replica.electionTimeout) // the next disk check renews it
	if isShort {
		_ = n.storage.Log.Keep(first) // the next Save reports a failure
	}
}

// isPaced reports whether a new command must wait for a download to advance.
func (r *replica) isPaced() (mustWait bool) {
	for _, t := range r.protectedTransfers() {
		mustWait = r.holdsCommands(t) || mustWait
	}
	return mustWait
}

func (r *replica) holdsCommands(t *transfer) bool {
	p, sent := &r.proposals, t.sent.Load()
	written := p.backlog.total + p.queue.backlogBytes()
	if t.isInstalled || t.isTooSlow || t.pace.Allows(r.space.log, t.size-min(sent, t.size), written) {
		t.heldSince = 0
		return false
	}
	r.now()
	if t.heldSince == 0 {
		t.heldSince = r.timer.elapsed
	}
	if !t.hasHeld {
		t.hasHeld = true
		r.logLater(slog.LevelWarn, "raft: commands are slowed down until a follower has its snapshot: enlarge the volume", "index", t.index)
	}
	t.isTooSlow = r.timer.elapsed-t.heldSince >= r.electionTimeout
	return !t.isTooSlow
}

// abandonOldFiles ends the transfers of all but the stored snapshot, because the log matters more.
func (r *replica) abandonOldFiles() {
	stored := r.snapshots.name
	for to, t := range r.uploads.transfers {
		if t.name != "" && t.name != stored {
			r.abandonTransfer(to, t, "the disk is nearly full")
		}
	}
	r.uploads.cancel(func(name string) bool { return name != stored })
}
