// Package space owns a node's disk space. It measures the volumes of the log and of the snapshots, and
// decides when to take a snapshot and what to discard. Package raft carries the decisions out.
package space

import (
	"math"

	"pontoon.dev/go-shim/internal/volume"
)

// Volume is one measurement of a file system.
type Volume struct {
	Free, Total uint64
	// Reserve is the free space that is meant for the log.
	Reserve uint64
}

// Unknown is the Volume that a node lacks or cannot measure. It counts as endless, but sums cannot overflow.
var Unknown = Volume{Free: math.MaxInt64}

// Measure measures the volume of a directory, unless that is "". The reserve is a tenth of it, but at most reserveMax.
func Measure(dir string, reserveMax uint64) Volume {
	if dir == "" {
		return Unknown
	}
	free, total, err := volume.Of(dir).Space(dir)
	if err != nil || total <= 0 {
		return Unknown
	}
	return Volume{Free: uint64(max(free, 0)), Total: uint64(total), Reserve: min(uint64(total)/10, reserveMax)}
}

// Pair is one measurement of both volumes of a node.
type Pair struct{ Log, Snapshots Volume }

// WithLog returns the pair after a later measurement of the log's volume alone. Volumes of the same size may be
// the same volume, so the snapshots' free space then changes as the log's has.
func (p Pair) WithLog(log Volume) Pair {
	if log.Total > 0 && log.Total == p.Log.Total && log.Total == p.Snapshots.Total {
		p.Snapshots.Free = min(minus(p.Snapshots.Free+log.Free, p.Log.Free), log.Total)
	}
	p.Log = log
	return p
}

// IsShort reports whether less than the reserve is free.
func (v Volume) IsShort() bool { return v.Free < v.Reserve }

// After returns the volume as it will be after a write.
func (v Volume) After(bytes uint64) Volume {
	v.Free = minus(v.Free, bytes)
	return v
}

// A transfer may use three quarters of the reserve, and loses its entries when only an eighth is left.
func (v Volume) roomForTransfer() uint64 { return minus(v.Free, v.Reserve/4) }
func (v Volume) isCritical() bool        { return v.Free < v.Reserve/8 }

// MarginsOfFile returns how much a snapshot file of this size should leave free, and how much it must. It may
// use most of the reserve, because on a tight volume a snapshot is what makes room for the log.
func (v Volume) MarginsOfFile(size uint64) (wanted, required uint64) {
	wanted = min(v.Reserve, size)
	return wanted, wanted / 16
}

func minus(a, b uint64) uint64 { return a - min(a, b) }
