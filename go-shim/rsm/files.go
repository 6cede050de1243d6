package rsm

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"io"
)

// StreamMachine is a Machine that streams its snapshots, for a state that is too large to copy in
// memory. If raft.Config.SnapshotDir is set, the RSM calls Save instead of Machine.Snapshot, and
// Load instead of Machine.Restore. If the cluster has ever run with a plain Machine, Load must also
// accept the bytes that Machine.Snapshot returned.
type StreamMachine interface {
	Machine
	// Save begins a snapshot: it captures the current state, and returns a function that writes that
	// state to w. That function runs in its own goroutine, concurrently with later calls of Apply.
	Save() (write func(w io.Writer) error, err error)
	// Load replaces the state by what Save wrote on some server. An error stops the node.
	Load(r io.Reader) error
}

// A snapshot file is the length of the session table (8 bytes, little-endian), the table as in a
// snapshot in memory, and the machine's state.

// Save implements raft.Saver.
func (r *RSM) Save() (func(w io.Writer) error, error) {
	head := r.sessions.appendSnapshot(make([]byte, 8))
	binary.LittleEndian.PutUint64(head, uint64(len(head)-8))
	writeState, err := r.saveMachine()
	if err != nil {
		return nil, err
	}
	return func(w io.Writer) error {
		if _, err := w.Write(head); err != nil {
			return err
		}
		return writeState(w)
	}, nil
}

func (r *RSM) saveMachine() (func(w io.Writer) error, error) {
	if machine, ok := r.machine.(StreamMachine); ok {
		return machine.Save()
	}
	state := bytes.Clone(r.machine.Snapshot()) // Apply may change the machine's own slice
	return func(w io.Writer) error {
		_, err := w.Write(state)
		return err
	}, nil
}

// restoreFile restores the machine from a snapshot file and returns the sessions.
func (r *RSM) restoreFile(file io.Reader) (*sessions, error) {
	var length int64
	var head bytes.Buffer // grows as bytes arrive, so that a corrupt length allocates nothing
	err := binary.Read(file, binary.LittleEndian, &length)
	if err == nil {
		_, err = io.CopyN(&head, file, length)
	}
	if err != nil {
		return nil, fmt.Errorf("%w: %w", ErrSnapshot, err)
	}
	table, rest, err := readSnapshot(head.Bytes())
	if err != nil {
		return nil, err
	}
	if len(rest) > 0 {
		return nil, ErrSnapshot
	}
	if err := r.loadMachine(file); err != nil {
		return nil, fmt.Errorf("%w: %w", ErrSnapshot, err)
	}
	return table, nil
}

func (r *RSM) loadMachine(file io.Reader) error {
	if machine, ok := r.machine.(StreamMachine); ok {
		return machine.Load(file)
	}
	state, err := io.ReadAll(file)
	if err != nil {
		return err
	}
	return r.machine.Restore(state)
}
