package finite

import (
	"path/filepath"
	"slices"

	"pontoon.dev/go-shim/internal/core"
	"pontoon.dev/go-shim/internal/storageinfo"
	"pontoon.dev/go-shim/internal/test/operatorsearch/internal/search"
	"pontoon.dev/go-shim/internal/test/simlog"
	"pontoon.dev/go-shim/raft"
	"pontoon.dev/go-shim/storage"
)

// logSetup describes the logs of a plan.
type logSetup struct {
	isOnDisk     bool
	isShared     bool // with quiet groups
	tailBytes    int
	readFailures int // in each run of a server
}

// logSetupOf derives the logs from a plan's seed.
func logSetupOf(seed uint64) logSetup {
	const tail = 8 * snapshotBytes
	return []logSetup{
		{isOnDisk: true, isShared: true},
		{},
		{isOnDisk: true, tailBytes: tail},
		{},
		{isOnDisk: true, readFailures: 2},
		{isOnDisk: true, isShared: true, tailBytes: tail, readFailures: 1},
		{isOnDisk: true},
		{isOnDisk: true, isShared: true, readFailures: 2},
	}[seed%8]
}

// keptBytesMax is the bound on the entries that a leader keeps behind its snapshot.
func (w *world) keptBytesMax() int64 {
	return max(4*snapshotBytes, 1<<20) + w.stateBytes + commandBytes
}

// logFilesMax is the bound on the space that a log takes.
func (w *world) logFilesMax() int64 {
	if !w.isOnDisk {
		return w.logBytesMax(0)
	}
	return w.logBytesMax(0) + w.keptBytesMax() + (4+simlog.PinnedFilesMax)*simlog.SegmentBytes
}

// realLog is the part of a disk that exists if the log is in files.
type realLog struct {
	store     *storage.Disk
	onDisk    *simlog.Log
	neighbors []*simlog.Neighbor
}

func (d *disk) logDir() string { return filepath.Join(filepath.Dir(d.dir), "log") }

// openLog opens the log's files, as a new process does.
func (d *disk) openLog() (err error) {
	w := d.host.world
	if !w.isOnDisk || d.store != nil {
		return nil
	}
	w.Count("a log on disk is opened")
	if d.store, err = storage.Open(d.logDir()); err != nil {
		return err
	}
	if w.isShared && d.neighbors == nil {
		d.neighbors = simlog.Quiet()
	}
	for i, neighbor := range d.neighbors {
		if err := neighbor.Open(d.store.Group(uint64(2 + i))); err != nil {
			return err
		}
	}
	log := simlog.Wrap(d.store.Group(1), simlog.Options{
		Seed: w.random.Uint64(), ReadTime: w.timeout / 100, ReadFailures: w.readFailures, Neighbors: d.neighbors, OnRead: d.noteRead,
		ShowsCorruption: w.isShared,
		OnExcess:        func(details string) { w.Violate(bounds, "old log files stay", "%v: %s", d.host, details) },
	})
	d.mu.Lock()
	defer d.mu.Unlock()
	d.onDisk, d.log = log, log
	return nil
}

func (d *disk) closeLog() {
	if d.store != nil {
		search.Must(d.store.Close())
		d.store = nil
	}
}

// noteRead treats a failed read as a fault, after which the node may replace the entries by a snapshot.
func (d *disk) noteRead(err error) {
	w := d.host.world
	w.Count("a read of the log")
	if err == nil {
		return
	}
	w.Note("    a read fails at %v: %v", d.host, err)
	w.Count("a read of the log fails")
	w.noteFault()
	if s := d.host.server.Load(); s != nil {
		s.wanted.Add(1)
	}
}

// StorageInfo implements storageinfo.Described.
func (d *disk) StorageInfo() storageinfo.Info {
	info := storageinfo.Of(d.log)
	if info.Log != nil {
		info.Log = d.host.world.library.log(chargedLog{info.Log, d})
	}
	return info
}

// chargeFiles charges the log's files to the volume. The caller holds mu.
func (d *disk) chargeFiles() error { return d.charge(simlog.FileBytes(d.logDir())) }

// chargedLog keeps a disk informed of the calls that bypass its Load and Save.
type chargedLog struct {
	storageinfo.Log
	disk *disk
}

// Outline implements storageinfo.Log.
func (l chargedLog) Outline() (core.Stored, error) {
	l.disk.noteStart()
	defer l.recharge()
	return l.Log.Outline()
}

// Shrink implements storageinfo.Log.
func (l chargedLog) Shrink() (freed uint64, err error) {
	defer l.recharge()
	return l.Log.Shrink()
}

func (l chargedLog) recharge() {
	l.disk.mu.Lock()
	defer l.disk.mu.Unlock()
	_ = l.disk.chargeFiles() // the next Save fails
}

// watchKeptEntries checks that entries behind the snapshot do not stay in the log's reserve, unless a follower
// is behind.
func (s *server) watchKeptEntries(log *simlog.Log) {
	excesses := 0
	s.poll(s.world.timeout, func() bool {
		free, total, _ := s.disk.Space(s.disk.dir)
		stats := s.node.Stats()
		areNeeded := slices.ContainsFunc(stats.Peers, func(p raft.Peer) bool { return p.MatchIndex < stats.SnapshotIndex })
		if excesses++; free >= total/10 || areNeeded || log.KeptFiles() <= simlog.PinnedFilesMax {
			excesses = 0
		} else if excesses > 3 {
			s.world.Violate(bounds, "kept entries take the log's reserve", "%v has %d old files", s, log.KeptFiles())
		}
		return false
	})
}
