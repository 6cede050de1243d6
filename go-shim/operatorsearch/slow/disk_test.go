package slow

import (
	"path/filepath"

	"pontoon.dev/go-shim/internal/simlog"
	"pontoon.dev/go-shim/internal/storageinfo"
	"pontoon.dev/go-shim/raft"
	"pontoon.dev/go-shim/storage"
)

// This file puts the logs on disk. A release before 0.1.9 cannot do that under a wrapper, and runs the table without it.

func init() {
	simlog.UseTinySegments()
	newLog = func(n *nodes, dir string) raft.Storage {
		disk, err := storage.Open(filepath.Join(dir, "log"))
		n.must(err)
		n.cleanUp(func() { disk.Close() }) // it fails if the directory was wiped
		return disk.Group(1)
	}
}

// StorageInfo implements storageinfo.Described. The cache keeps its default size. A scaled one would hold a single
// command, and give the FSM other batches than in the releases with which the times are compared.
func (l slowLog) StorageInfo() storageinfo.Info { return storageinfo.Of(l.Storage) }
