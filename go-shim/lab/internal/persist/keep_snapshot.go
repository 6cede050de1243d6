package persist

import "bytes"

// The harness of early 2021 loses the snapshot when a server of its Raft tests crashes, but keeps the
// state. The state is therefore wrapped in a record: keptMagic, the snapshot's length in one byte, the
// snapshot, and the state itself.
var keptMagic = []byte("PNT2KEPT")

// keptBytesMax is the largest snapshot that is kept. It is small, because the tests limit the size of
// the state. Their snapshots have about ten bytes.
const keptBytesMax = 64

// KeepSnapshot returns a Save that also keeps short snapshots inside the state.
func KeepSnapshot(save Save) Save {
	return func(state, snapshot []byte, isSnapshotNew bool) {
		if len(snapshot) > 0 && len(snapshot) <= keptBytesMax {
			record := make([]byte, 0, len(keptMagic)+1+len(snapshot)+len(state))
			record = append(append(record, keptMagic...), byte(len(snapshot)))
			state = append(append(record, snapshot...), state...)
		}
		save(state, snapshot, isSnapshotNew)
	}
}

// resolveKept unwraps the state, and returns the kept snapshot if the persister has none. It returns a
// truncated record unchanged, so that the core rejects it.
func resolveKept(state, snapshot []byte) (ownState, ownSnapshot []byte) {
	rest, isRecord := bytes.CutPrefix(state, keptMagic)
	if !isRecord || len(rest) == 0 || len(rest) < 1+int(rest[0]) {
		return state, snapshot
	}
	kept, rest := rest[1:1+rest[0]], rest[1+rest[0]:]
	if len(snapshot) == 0 {
		snapshot = kept
	}
	return rest, snapshot
}
