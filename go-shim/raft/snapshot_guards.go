package raft

import (
	"errors"
	"fmt"
	"io"
	"sync"
)

// A Save or a Restore that is only a stub would replace the log by an empty state.
var (
	errNothingWritten = errors.New("Save wrote nothing: flush any buffer, and write at least one byte even for an empty state")
	errNothingRead    = errors.New("Restore read nothing: it must read the state from Snapshot.State")
	errLateRead       = errors.New("raft: Snapshot.State was read after Restore had returned")
)

// capture calls Saver.Save, and makes the function that it returns fail if that writes nothing.
func capture(fsm Saver) (func(io.Writer) error, error) {
	write, err := fsm.Save()
	if err == nil && write == nil {
		err = errors.New("Save returned neither a function nor an error")
	}
	return func(w io.Writer) error {
		state := stateWriter{to: w}
		if err := write(&state); err != nil || state.isUsed {
			return err
		}
		return errNothingWritten
	}, err
}

// stateWriter notes whether it was given any bytes.
type stateWriter struct {
	to     io.Writer
	isUsed bool
}

func (s *stateWriter) Write(b []byte) (int, error) {
	s.isUsed = s.isUsed || len(b) > 0
	return s.to.Write(b)
}

// restoreFSM calls FSM.Restore for a state of this size. It runs on the applier.
func (n *Node) restoreFSM(snapshot Snapshot, size uint64) error {
	state := &stateReader{from: snapshot.State}
	defer state.close()
	snapshot.State = state
	err := n.fsm.Restore(snapshot)
	switch {
	case err != nil && size == 0:
		return fmt.Errorf("%w: the snapshot has no bytes, so Restore must take that for an empty state", err)
	case err == nil && size > 0 && !state.wasRead() && !n.isStopped():
		return errNothingRead
	}
	return err
}

// stateReader is Snapshot.State. It fails after close, because it may read memory that the core owns.
type stateReader struct {
	mu     sync.Mutex
	from   io.Reader // nil after close
	isUsed bool
}

func (s *stateReader) Read(b []byte) (int, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.from == nil {
		return 0, errLateRead
	}
	count, err := s.from.Read(b)
	s.isUsed = s.isUsed || count > 0
	return count, err
}

func (s *stateReader) wasRead() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.isUsed
}

func (s *stateReader) close() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.from = nil
}
