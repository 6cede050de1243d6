package rafttest

import (
	"errors"
	"sync"
	"time"

	"pontoon.dev/go-shim/raft"
	"pontoon.dev/go-shim/storage"
)

var errCrashed = errors.New("rafttest: the server crashed during the write")

// Storage is a raft.Storage that can be slow, fail and crash. The zero value is empty and has no
// fault. Its methods may be called from any goroutine.
type Storage struct {
	// Backend is the underlying storage that holds the data. If it is nil, a storage.Memory is used.
	// If it is a storage.Group, the node reads old entries from the disk, as it does in production.
	Backend raft.Storage

	tag     //lint:ignore U1000 see the type
	memory  storage.Memory
	mu      sync.Mutex
	err     error
	delay   time.Duration
	crashed chan struct{} // closed by Crash; nil until a Save waits
}

func (s *Storage) backend() raft.Storage {
	if s.Backend != nil {
		return s.Backend
	}
	return &s.memory
}

func (s *Storage) failure() error {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.err
}

// Load implements raft.Storage.
func (s *Storage) Load() (raft.Stored, error) {
	if err := s.failure(); err != nil {
		return raft.Stored{}, err
	}
	return s.backend().Load()
}

// Save implements raft.Storage.
func (s *Storage) Save(change *raft.Change) error {
	s.mu.Lock()
	if s.crashed == nil {
		s.crashed = make(chan struct{})
	}
	err, delay, crashed := s.err, s.delay, s.crashed
	s.mu.Unlock()
	wait := func() error {
		if delay <= 0 {
			return nil
		}
		select {
		case <-time.After(delay / 2):
			return nil
		case <-crashed:
			return errCrashed
		}
	}
	if err == nil {
		err = wait()
	}
	if err == nil {
		err = s.backend().Save(change)
	}
	if err == nil {
		err = wait()
	}
	return err
}

// SetDelay sets the duration of every later Save. The change becomes durable halfway through.
func (s *Storage) SetDelay(delay time.Duration) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.delay = delay
}

// Fail makes every later Load and Save fail with err, until Fail(nil) or Crash.
func (s *Storage) Fail(err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.err = err
}

// Crash simulates a crash of the server: it interrupts the Save in progress, whose change is lost
// unless it is already durable. It also clears an error set by Fail. Stop the node first.
func (s *Storage) Crash() {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.crashed != nil {
		close(s.crashed)
	}
	s.err, s.crashed = nil, nil
}

// Copy returns a new in-memory Storage that holds the data that is durable now. The copy does not
// inherit the delay or the error set by SetDelay and Fail. If the data cannot be loaded from
// Backend, the copy's Load and Save return that error.
func (s *Storage) Copy() *Storage {
	stored, err := s.backend().Load()
	copied := &Storage{err: err}
	if err == nil {
		copied.err = copied.memory.Save(&raft.Change{
			Term: stored.Term, HasVote: stored.HasVote, VotedFor: stored.VotedFor, Snapshot: stored.Snapshot,
			EntriesFrom: stored.Snapshot.Index + 1, Entries: stored.Entries, CommitIndex: stored.CommitIndex,
		})
	}
	return copied
}
