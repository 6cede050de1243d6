package rsm

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"log/slog"

	"pontoon.dev/go-shim/raft"
)

// entryOverhead is about what a log keeps of an entry beside the command.
const entryOverhead = 8

// outcome is what Apply returns: the answer to a command, or why it was not
// executed.
type outcome struct {
	answer []byte
	err    error
}

// Apply implements raft.FSM: it executes a committed entry on the Machine. An entry that was not
// proposed through this package is skipped. If the log has grown large enough for a snapshot (see
// Config.MaxStateBytes), Apply takes one before it returns.
func (r *RSM) Apply(entry raft.Entry) any {
	o := r.apply(entry)
	o.answer = bytes.Clone(o.answer) // the machine or the session table still has it
	r.grown += len(entry.Command) + entryOverhead
	r.compact(entry.Index)
	return o
}

func (r *RSM) apply(entry raft.Entry) outcome {
	c, err := decode(entry.Command)
	if err != nil {
		return outcome{err: err}
	}
	switch c.kind {
	case plain:
		return outcome{answer: r.machine.Apply(c.body)}
	case once:
		// Only this goroutine changes the table, so it reads without the lock.
		execute, answer, err := r.sessions.look(c.client, c.serial)
		if !execute {
			return outcome{answer, err}
		}
		answer = r.machine.Apply(c.body)
		r.mu.Lock()
		defer r.mu.Unlock()
		r.sessions.record(c.client, c.serial, bytes.Clone(answer))
		return outcome{answer: answer}
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	if c.kind == end {
		r.sessions.drop(c.client)
		return outcome{}
	}
	r.sessions.open(entry.Index, c.limit)
	return outcome{answer: binary.AppendUvarint(nil, entry.Index)}
}

// compact makes a snapshot if the log has grown to half of what it may. The
// size that the log tells can lag behind a snapshot, so a new one also needs
// some entries since the last. With a SnapshotDir the node decides, and calls Save.
func (r *RSM) compact(index uint64) {
	limit := r.config.MaxStateBytes
	if limit <= 0 || r.config.Raft.SnapshotDir != "" || r.grown < limit/8 {
		return
	}
	<-r.ready
	if r.log.State().StateBytes < uint64(limit/2) {
		return
	}
	// ErrOutOfRange means that the leader's snapshot is newer.
	if err := r.log.Snapshot(index, r.snapshot()); err != nil && !errors.Is(err, raft.ErrOutOfRange) && !errors.Is(err, raft.ErrClosed) {
		cmp.Or(r.config.Raft.Logger, slog.Default()).Error("rsm: taking a snapshot failed, so the log keeps growing",
			"id", r.log.State().ID, "index", index, "error", err)
	}
	r.grown = 0
}

// snapshot encodes the state. The applying goroutine alone changes it, so it
// needs no lock.
func (r *RSM) snapshot() []byte {
	machine := r.machine.Snapshot()
	return append(r.sessions.appendSnapshot(make([]byte, 0, 64+len(machine))), machine...)
}

// Restore implements raft.FSM: it replaces the Machine's state and the client sessions with a
// snapshot. It returns ErrSnapshot for an invalid snapshot, and ErrVersion for one that a later
// version wrote. After an error the state is unchanged, except that a failed StreamMachine.Load may
// have modified it.
func (r *RSM) Restore(snapshot raft.Snapshot) error {
	var table *sessions
	var err error
	if snapshot.InMemory {
		table, err = r.restoreBytes(snapshot.State)
	} else {
		table, err = r.restoreFile(snapshot.State)
	}
	if err != nil {
		return err
	}
	r.grown = 0
	r.mu.Lock()
	defer r.mu.Unlock()
	r.sessions = table
	return nil
}

// restoreBytes restores the machine from a snapshot in memory and returns the sessions.
func (r *RSM) restoreBytes(state io.Reader) (*sessions, error) {
	snapshot, err := io.ReadAll(state)
	if err != nil {
		return nil, fmt.Errorf("%w: %w", ErrSnapshot, err)
	}
	table, rest, err := readSnapshot(snapshot)
	if err != nil {
		return nil, err
	}
	if err := r.machine.Restore(rest); err != nil {
		return nil, fmt.Errorf("%w: %w", ErrSnapshot, err)
	}
	return table, nil
}
