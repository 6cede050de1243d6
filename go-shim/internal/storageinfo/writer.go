package storageinfo

import (
	"sync/atomic"

	"pontoon.dev/go-shim/internal/descriptors"
)

// Moment orders the loads and saves of one process. The zero value is before all of them.
type Moment uint64

var moments atomic.Uint64

// Now returns a Moment that is later than all before it.
func Now() Moment { return Moment(moments.Add(1)) }

// Writer is a node, or a call such as raft.Recover, that saves changes. A wrapper can hide a storage.Group from it,
// so each change tells the Group its Writer.
type Writer struct {
	// Waiter is nil unless a node runs.
	Waiter *descriptors.Waiter
	// LoadBegan and LoadEnded enclose the load of the state from which the Writer has started.
	LoadBegan, LoadEnded Moment

	saves atomic.Uint64 // counts the beginnings and the ends of saves
}

// Origin is embedded by raft.Change. It survives a copy of the change, and adds nothing to the public API.
type Origin struct {
	writer *Writer
	save   uint64
}

// BeginSave returns the Origin of a change. It is valid until EndSave, so a copy that is saved later has no Writer.
func (w *Writer) BeginSave() Origin { return Origin{w, w.saves.Add(1)} }

// EndSave follows each BeginSave.
func (w *Writer) EndSave() { w.saves.Add(1) }

func (o *Origin) currentWriter() *Writer {
	if o.writer == nil || o.writer.saves.Load() != o.save {
		return nil
	}
	return o.writer
}

// WriterOf returns the Writer that is saving a *raft.Change, or nil if other code has built the change.
func WriterOf(change interface{ currentWriter() *Writer }) *Writer { return change.currentWriter() }
