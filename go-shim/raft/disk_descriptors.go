package raft

import (
	"errors"
	"fmt"

	"pontoon.dev/go-shim/internal/descriptors"
)

const shortageAdvice = "raise the limit of open files (ulimit -n) or close idle connections, and the server continues by itself"

// makeWaiters prepares the log and the snapshot directory to wait out a lack of file descriptors, until
// the node stops.
func (n *Node) makeWaiters() {
	r := n.replica
	r.writer.descriptors = descriptors.NewWaiter(r.done)
	// A leader without its log must hand over before it falls silent.
	r.writer.descriptors.OnWait(func() { n.unlessStopped((*replica).startDiskCheck) })
	if n.files != nil {
		n.files.Descriptors = descriptors.NewWaiter(r.done)
	}
}

// stalledSave returns the fault of a Save that waits for a descriptor or takes too long, or nil.
func (r *replica) stalledSave() error {
	switch cause := r.writer.descriptors.Shortage(); {
	case cause != nil && r.disk.lost != nil:
		return nil // it waits for the log's files, whose loss is reported
	case errors.Is(cause, descriptors.ErrDisplaced): // the next check of the disk reports the loss
		return fmt.Errorf("%w: %w", ErrDiskHangs, cause)
	case cause != nil:
		return fmt.Errorf("%w: %w: %s", ErrDiskHangs, cause, shortageAdvice)
	}
	if saving := r.savingFor(); saving > r.electionTimeout {
		return fmt.Errorf("%w: it began %v ago: check the disk", ErrDiskHangs, rounded(saving))
	}
	return nil
}

// snapshotShortage returns the warning that work on a snapshot file waits for a descriptor, or nil.
func (r *replica) snapshotShortage() error {
	if r.snapshots.files == nil {
		return nil
	}
	if cause := r.snapshots.files.Descriptors.Shortage(); cause != nil {
		return fmt.Errorf("%w: it waits for a file descriptor: %w: %s", ErrSnapshotFailed, cause, shortageAdvice)
	}
	return nil
}
