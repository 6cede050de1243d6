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

// StorageInfo implements storageinfo.Described.
func (l slowLog) StorageInfo() storageinfo.Info {
	return simlog.Wrap(l.Storage, simlog.Options{}).StorageInfo()
}
