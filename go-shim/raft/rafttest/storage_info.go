package rafttest

import (
	"pontoon.dev/go-shim/internal/core"
	"pontoon.dev/go-shim/internal/storageinfo"
)

//lint:ignore U1000 raft.New finds its method by type assertion
type tag = storageinfo.Tag[describer]

type describer struct{}

// Describe implements storageinfo.Describer. A Storage passes its backend's log on disk through. A type
// that embeds one does not, because it may transform the entries.
func (describer) Describe(storage any) storageinfo.Info {
	s, isBare := storage.(*Storage)
	if !isBare {
		return storageinfo.Info{}
	}
	info := storageinfo.Of(s.backend())
	if info.Log == nil {
		return storageinfo.Info{}
	}
	info.Log = failingLog{info.Log, s}
	return info
}

// failingLog makes Storage.Fail apply to a node that starts without a call of Load.
type failingLog struct {
	storageinfo.Log
	storage *Storage
}

// Outline implements storageinfo.Log.
func (l failingLog) Outline() (core.Stored, error) {
	if err := l.storage.failure(); err != nil {
		return core.Stored{}, err
	}
	return l.Log.Outline()
}
