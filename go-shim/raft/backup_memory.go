package raft

import (
	"context"
	"fmt"
	"io"
	"os"

	"pontoon.dev/go-shim/internal/nodetypes"
	"pontoon.dev/go-shim/internal/snapdir"
)

// rescue is a snapshot for Rescue, or for Backup on a server whose snapshot directory has vanished. Its file has no name,
// so it changes no directory. Concurrent backups share it, and the last one closes it. mu guards the fields.
type rescue struct {
	users  int
	index  uint64             // 0 until the applier has captured the state
	last   nodetypes.Position // of that state in the history
	isDone bool               // the remaining fields are set, and do not change
	file   *os.File
	ref    *snapdir.Reference
	err    error
}

// canServe reports whether a backup that needs the state at index can use this rescue, which may be nil.
func (u *rescue) canServe(index uint64) bool {
	return u != nil && u.err == nil && (u.index == 0 || u.index >= index)
}

// openRescue returns a rescue that includes everything that the node has applied.
func (n *Node) openRescue(ctx context.Context) (backupSource, error) {
	var u *rescue
	delivered := n.deliveredIndex()
	err := n.locked(func(r *replica) error {
		if r.applier.applied == 0 {
			return fmt.Errorf("%w: this server has applied nothing, so it has no state to back up", ErrStorage)
		}
		if !r.rescue.canServe(delivered) {
			r.rescue = &rescue{}
		}
		u = r.rescue
		u.users++
		return nil
	})
	if err != nil {
		return backupSource{}, err
	}
	err = n.await(ctx, func(r *replica) (bool, error) {
		r.wakeApplier()
		return u.isDone, u.err
	})
	if err != nil {
		n.leaveRescue(u)
		return backupSource{}, err
	}
	return backupSource{u.file, int64(u.ref.Size), u.index, u.last, u.ref.Name, func() { n.leaveRescue(u) }}, nil
}

// takeRescueTask returns the applier's task if a backup waits for a rescue that can begin now.
func (r *replica) takeRescueTask() applierTask {
	u := r.rescue
	if u == nil || u.index > 0 || r.snapshots.writing > 0 || r.applier.applied < r.durable.atStart {
		return applierTask{}
	}
	u.index, u.last = r.applier.applied, r.applier.history.Last
	u.users++ // its writer
	r.snapshots.beginRescue(u.index)
	return applierTask{saveIndex: u.index, rescue: u}
}

// writeRescue runs on the snapshot writer. saveErr is the error of Saver.Save.
func (n *Node) writeRescue(ctx context.Context, u *rescue, write func(io.Writer) error, saveErr error) {
	defer n.leaveRescue(u)
	var file *os.File
	var ref *snapdir.Reference
	err := saveErr
	if err == nil {
		file, ref, err = n.files.WriteUnnamed(ctx, u.index, write)
	}
	if err != nil && ctx.Err() != nil {
		err = errSnapshotAborted
	} else if err != nil {
		err = fmt.Errorf("%w: index %d: %w", ErrSnapshotFailed, u.index, err)
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	u.isDone, u.file, u.ref, u.err = true, file, ref, err
	n.replica.snapshots.endWriting()
	n.replica.checkSnapshotSoon()
	n.replica.notify()
}

func (n *Node) leaveRescue(u *rescue) {
	n.mu.Lock()
	u.users--
	isLast := u.users == 0
	if isLast && n.replica.rescue == u {
		n.replica.rescue = nil
	}
	n.mu.Unlock()
	if isLast && u.file != nil {
		u.file.Close()
	}
}

// describeRescue returns what an operator must know about a rescue besides its position, in whole sentences.
func (n *Node) describeRescue(info BackupInfo) (notes []string) {
	n.mu.Lock()
	defer n.mu.Unlock()
	r := n.replica
	if note := r.applier.history.RecoveryNote(); note != "" {
		notes = append(notes, note)
	}
	if last := n.lastPosition(); last.Index > info.Index {
		notes = append(notes, fmt.Sprintf("The server's log ends later, at %v, and the rescue lacks those entries, which may be "+
			"acknowledged writes. If its directory is intact, keep it, and compare that too.", last))
	}
	return notes
}
