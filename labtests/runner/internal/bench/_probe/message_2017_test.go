package raft

// probeRead converts an ApplyMsg of 2017. Not every course has its UseSnapshot.
func probeRead(m probeApplyMsg) probeMsg {
	return probeMsg{CommandValid: m.Index > 0, Command: m.Command, CommandIndex: m.Index}
}
