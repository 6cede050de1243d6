package raft

// probeRead converts an ApplyMsg of 2018 to 2020, which has no fields for snapshots.
func probeRead(m probeApplyMsg) probeMsg {
	return probeMsg{CommandValid: m.CommandValid, Command: m.Command, CommandIndex: m.CommandIndex}
}
