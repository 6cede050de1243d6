package main

import (
	"sync/atomic"

	"pontoon.dev/go-shim/raft"
	"pontoon.dev/go-shim/storage"
)

// startupLog lets the steps of a start share one Load, which reads and copies the whole log.
type startupLog struct {
	*storage.Group
	loaded atomic.Pointer[raft.Stored]
}

// Load implements raft.Storage.
func (l *startupLog) Load() (raft.Stored, error) {
	if stored := l.loaded.Load(); stored != nil {
		return *stored, nil
	}
	stored, err := l.Group.Load()
	if err == nil {
		l.loaded.Store(&stored)
	}
	return stored, err
}

// Save implements raft.Storage.
func (l *startupLog) Save(change *raft.Change) error {
	l.forget()
	return l.Group.Save(change)
}

// forget frees the result of Load.
func (l *startupLog) forget() { l.loaded.Store(nil) }
