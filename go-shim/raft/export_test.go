package raft

// ScaleSnapshotTrigger replaces the least size of the default trigger, so that a test needs little data.
func (n *Node) ScaleSnapshotTrigger(minimum uint64) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.replica.snapshotBytes = minimum
}

// Sweep removes the snapshot files that a node does not need.
func Sweep(n *Node) { n.sweep() }
