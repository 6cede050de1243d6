package raft

// probeRead converts an ApplyMsg of 2021 or later.
func probeRead(m probeApplyMsg) probeMsg {
	return probeMsg{
		CommandValid: m.CommandValid, Command: m.Command, CommandIndex: m.CommandIndex,
		SnapshotValid: m.SnapshotValid, Snapshot: m.Snapshot,
		SnapshotTerm: m.SnapshotTerm, SnapshotIndex: m.SnapshotIndex,
	}
}
