package raft

// ScaleSnapshotTrigger replaces the sizes of the default trigger, so that a test needs little data.
func (n *Node) ScaleSnapshotTrigger(minimum, long uint64) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.replica.snapshotBytes, n.replica.trigger.longBytes = minimum, long
}
