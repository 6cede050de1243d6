package model

import (
	"path/filepath"

	"pontoon.dev/go-shim/internal/storageinfo"
	"pontoon.dev/go-shim/internal/test/simlog"
	"pontoon.dev/go-shim/internal/volume"
	"pontoon.dev/go-shim/raft"
)

// logRoom is the manual's 1 GiB for the log, at the scale of the segments.
const logRoom = 64 * simlog.SegmentBytes

// logVolume has room for logRoom bytes of a log's files. Other files take the rest of it.
type logVolume struct {
	volume.Volume
	total int64
}

// Space implements volume.Volume.
func (v logVolume) Space(dir string) (free, total int64, err error) {
	return max(logRoom-simlog.FileBytes(dir), 0), v.total, nil
}

// useLog makes a storage.Group the directory's log, with slow and failing reads. One volume in four is
// always below its reserve.
func (d *directory) useLog(group raft.Storage, neighbors []*simlog.Neighbor) {
	w, dir := d.world, filepath.Join(d.path, "log")
	seed := d.logSeed
	total := int64(logRoom)
	if seed%4 == 0 {
		total *= 20
	}
	d.unmount = volume.Mount(dir, logVolume{volume.Of(d.path), total})
	w.Count("a log on disk is opened")
	d.log = simlog.Wrap(group, simlog.Options{
		Seed: seed, ReadTime: 3 * saveDelay, ReadFailures: int(seed / 4 % 2), Neighbors: neighbors,
		OnRead: func(err error) {
			w.Count("a read of the log")
			if err != nil {
				w.Note("    %v", err)
				w.Count("a read of the log fails")
			}
		},
		OnExcess: func(details string) { w.Violate(noWorse, "old log files stay", "%s: %s", dir, details) },
	})
}

// shareLog uses the first group of the directory's disk. Two others are quiet. A third fills the segments, so
// that the store has to move the node's entries.
func (d *directory) shareLog() error {
	neighbors := append(simlog.Quiet(), &simlog.Neighbor{Every: 1, CommandBytes: simlog.SegmentBytes / 3, Compacts: true})
	for i, neighbor := range neighbors {
		if err := neighbor.Open(d.disk.Group(uint64(2 + i))); err != nil {
			return err
		}
	}
	d.useLog(d.disk.Group(1), neighbors)
	return nil
}

// StorageInfo implements storageinfo.Described.
func (d *directory) StorageInfo() storageinfo.Info { return storageinfo.Of(d.log) }
