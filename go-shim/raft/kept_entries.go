package raft

import "pontoon.dev/go-shim/internal/snapdir"

// releaseKeptEntries makes sure that the entries behind the snapshot, which only save a follower a download,
// take no space that the log or a new file needs. The core learns of the loss when it loads them.
func (n *Node) releaseKeptEntries(neededBytes uint64) {
	if n.storage.Log == nil {
		return
	}
	if free, reserve := snapdir.Space(n.storage.Log.Dir(), n.replica.logReserveMax()); free < max(reserve, neededBytes) {
		_ = n.storage.Log.Shrink() // the next check tries again
	}
}

// spaceCheckBytes is how much the log may grow before the writer checks the free space.
const spaceCheckBytes = 4 << 20

// checkSpaceFor runs on the writer, because fast writes can use up the reserve between two periodic checks.
func (n *Node) checkSpaceFor(change *Change) {
	for i := range change.Entries {
		n.uncheckedBytes += len(change.Entries[i].Data)
	}
	if n.uncheckedBytes >= spaceCheckBytes {
		n.uncheckedBytes = 0
		n.releaseKeptEntries(0)
	}
}
