package raft

// probeRead converts an ApplyMsg of 2017.
func probeRead(m probeApplyMsg) probeMsg {
	return probeMsg{CommandValid: !m.UseSnapshot, Command: m.Command, CommandIndex: m.Index}
}
