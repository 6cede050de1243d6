package persist

import (
	"bytes"
	"crypto/sha256"
	"encoding/binary"
)

// The persister of 2017 saves the state and the snapshot in two calls, and a crash can come between
// them. A new snapshot is therefore saved in three steps:
//
//  1. a record with the old state, the new state and the new snapshot's hash, in place of the state;
//  2. the snapshot;
//  3. the new state alone.
//
// Whichever snapshot a crash leaves, the state that belongs to it is there.
var stepMagic = []byte("PNT2STEP")

// saveInTwoCalls returns the Save for a persister of 2017, which keeps the slices that it is given.
func saveInTwoCalls(p Persister, states stateSaver, snapshots snapshotSaver) Save {
	return func(state, snapshot []byte, isSnapshotNew bool) {
		own := bytes.Clone(state)
		if isSnapshotNew {
			old := resolveSteps(p.ReadRaftState(), p.ReadSnapshot())
			states.SaveRaftState(stepRecord(old, own, snapshot))
			snapshots.SaveSnapshot(bytes.Clone(snapshot))
		}
		states.SaveRaftState(own)
	}
}

// stepRecord holds old and next; next belongs to snapshot.
func stepRecord(old, next, snapshot []byte) []byte {
	sum := sha256.Sum256(snapshot)
	record := append(bytes.Clone(stepMagic), sum[:]...)
	record = binary.LittleEndian.AppendUint64(record, uint64(len(old)))
	record = append(record, old...)
	return append(record, next...)
}

// resolveSteps returns the state that belongs to snapshot. It returns a truncated record unchanged, so
// that the core rejects it.
func resolveSteps(state, snapshot []byte) []byte {
	rest, isRecord := bytes.CutPrefix(state, stepMagic)
	if !isRecord || len(rest) < sha256.Size+8 {
		return state
	}
	sum, rest := rest[:sha256.Size], rest[sha256.Size:]
	oldLen, rest := binary.LittleEndian.Uint64(rest), rest[8:]
	if oldLen > uint64(len(rest)) {
		return state
	}
	if found := sha256.Sum256(snapshot); bytes.Equal(found[:], sum) {
		return rest[oldLen:]
	}
	return rest[:oldLen]
}
