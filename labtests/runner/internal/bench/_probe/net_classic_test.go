package raft

// The probe's network for the trees until 2024, whose package raft holds
// ApplyMsg and Persister.

import "6.5840/labrpc"

type probeApplyMsg = ApplyMsg

type probeNet struct {
	net     *labrpc.Network
	servers int
}

func newProbeNet(servers int) *probeNet {
	return &probeNet{net: labrpc.MakeNetwork(), servers: servers}
}

// make makes server me with connected ends to all servers.
func (p *probeNet) make(me int, applyCh chan probeApplyMsg) probeRaft {
	ends := make([]*labrpc.ClientEnd, p.servers)
	for j := range ends {
		name := [2]int{me, j}
		ends[j] = p.net.MakeEnd(name)
		p.net.Connect(name, j)
		p.net.Enable(name, true)
	}
	rf := Make(ends, me, MakePersister(), applyCh) // adaptProbe rewrites this call
	server := labrpc.MakeServer()
	server.AddService(labrpc.MakeService(rf))
	p.net.AddServer(me, server)
	if other, ok := interface{}(rf).(probeRaftWithID); ok {
		return probeWithoutID{other}
	}
	return interface{}(rf).(probeRaft)
}

// probeRaftWithID is the Raft of a course whose GetState also returns the server's ID.
type probeRaftWithID interface {
	Start(command interface{}) (int, int, bool)
	GetState() (int, int, bool)
	Kill()
}

type probeWithoutID struct{ probeRaftWithID }

func (rf probeWithoutID) GetState() (int, bool) {
	_, term, leads := rf.probeRaftWithID.GetState()
	return term, leads
}

// rpcs adds up the servers' counts, because the network of 2017 has no total.
func (p *probeNet) rpcs() int64 {
	total := 0
	for server := 0; server < p.servers; server++ {
		total += p.net.GetCount(server)
	}
	return int64(total)
}

func (p *probeNet) cleanup() {
	if net, ok := interface{}(p.net).(interface{ Cleanup() }); ok { // since 2018
		net.Cleanup()
	}
}

// probeInstall asks a Raft of 2021 or 2022 whether its snapshot still counts.
func probeInstall(rf probeRaft, m probeMsg) bool {
	asked, ok := rf.(interface {
		CondInstallSnapshot(term, index int, snapshot []byte) bool
	})
	return !ok || asked.CondInstallSnapshot(m.SnapshotTerm, m.SnapshotIndex, m.Snapshot)
}
