// Package simlog runs a node's real log on disk at the scale of a test: with tiny segments, slow and failing
// reads, and other groups in the same files. It checks that the log releases the files that it does not need.
package simlog

import (
	"math/rand/v2"
	"os"
	"sync"
	"syscall"
	"time"

	"pontoon.dev/go-shim/internal/core"
	"pontoon.dev/go-shim/internal/storageinfo"
	"pontoon.dev/go-shim/raft"
)

// SegmentBytes is the size of a log file after UseTinySegments.
const SegmentBytes = 8 << 10

// UseTinySegments applies to every log that the process opens until restore is called.
func UseTinySegments() (restore func()) {
	core.SegmentBytesForTests.Store(SegmentBytes)
	return func() { core.SegmentBytesForTests.Store(0) }
}

// Options are the faults of a Log, and its reports. The zero value has none.
type Options struct {
	Seed uint64
	// ReadTime is the longest time that a read takes.
	ReadTime time.Duration
	// ReadFailures is how many reads fail. Each does with a probability of a quarter, until none is left.
	ReadFailures int
	// ShowsCorruption lets the store itself find a wrong checksum in those reads, so that it retires the file.
	ShowsCorruption bool
	// Neighbors write after the node's saves.
	Neighbors []*Neighbor
	// OnRead gets the result of each read.
	OnRead func(error)
	// OnExcess gets the description of files that the log should have released.
	OnExcess func(details string)
}

// Log wraps a storage.Group that has tiny segments.
type Log struct {
	raft.Storage
	storageinfo.Log
	info storageinfo.Info

	mu      sync.Mutex
	options Options
	random  *rand.Rand
	needs   needs
}

// Wrap returns the Log of a storage.Group.
func Wrap(group raft.Storage, options Options) *Log {
	info := storageinfo.Of(group)
	l := &Log{Storage: group, Log: info.Log, info: info, options: options, random: rand.New(rand.NewPCG(options.Seed, 0))}
	l.info.Log = l
	return l
}

// StorageInfo implements storageinfo.Described.
func (l *Log) StorageInfo() storageinfo.Info { return l.info }

// SegmentBytes implements storageinfo.Log.
func (*Log) SegmentBytes() uint64 { return SegmentBytes }

// Read implements storageinfo.Log.
func (l *Log) Read(load core.Load, use func(core.Loaded)) error {
	delay, err := l.drawRead(load)
	time.Sleep(delay)
	if err == nil {
		err = l.Log.Read(load, use)
	}
	if l.options.OnRead != nil {
		l.options.OnRead(err)
	}
	return err
}

func (l *Log) drawRead(load core.Load) (delay time.Duration, err error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.options.ReadFailures > 0 && l.random.IntN(4) == 0 {
		l.options.ReadFailures--
		err = &os.PathError{Op: "read", Path: l.Dir(), Err: syscall.EIO}
		if l.options.ShowsCorruption {
			err = l.readZeros(load)
		}
	}
	return time.Duration(l.random.Float64() * float64(l.options.ReadTime)), err
}

// Keep implements storageinfo.Log.
func (l *Log) Keep(index uint64) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.needs.keptFrom = index
	return l.Log.Keep(index)
}

// Save implements raft.Storage.
func (l *Log) Save(change *raft.Change) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	if excess := l.needs.note(l.Dir(), change); excess != "" && l.options.OnExcess != nil {
		l.options.OnExcess(excess)
	}
	if err := l.Storage.Save(change); err != nil || len(change.Entries) == 0 {
		return err
	}
	for _, neighbor := range l.options.Neighbors {
		if err := neighbor.write(); err != nil {
			return err
		}
	}
	return nil
}

// KeptFiles returns how many files are older than all that the node needs for a start.
func (l *Log) KeptFiles() int {
	l.mu.Lock()
	defer l.mu.Unlock()
	return countBefore(segments(l.Dir()), l.needs.oldest(l.needs.snapshot.index+1))
}
