package main

import (
	"os"
	"path/filepath"
	"testing"

	"pontoon.dev/go-shim/raft"
	"pontoon.dev/go-shim/storage"
	"pontoon.dev/go-shim/transport"
)

// writeOlderDirectory runs a first server as the example did until 0.1.3, and increments the counter "visits".
func writeOlderDirectory(t *testing.T, p *process) {
	disk, err := storage.Open(filepath.Join(p.dir, "log"))
	check(err)
	defer disk.Close()
	state := &counters{path: filepath.Join(p.dir, "state.db")}
	check(state.open())
	defer state.Close()
	check(raft.Bootstrap(disk.Group(1), raft.Member{ID: 1, Address: p.peers, Data: p.clients}))
	config := raft.Config{ID: 1, SnapshotDir: filepath.Join(p.dir, "snapshots"), ForwardProposals: true, AcceptJoins: true}
	node, err := raft.New(config, state, disk.Group(1), new(transport.Network).Endpoint(1))
	check(err)
	defer node.Close()
	until(t, "a leader", func() bool { return node.Read(t.Context()) == nil })
	_, err = node.Propose(t.Context(), []byte("visits"))
	check(err)
	if _, err := os.Stat(filepath.Join(p.dir, "id")); err == nil {
		t.Fatal("the directory has a file of package cluster")
	}
}

func TestOlderDirectoryOpensAndGainsMembers(t *testing.T) {
	servers := []*process{newProcess(t.TempDir()), newProcess(t.TempDir()), newProcess(t.TempDir())}
	writeOlderDirectory(t, servers[0])
	for i, p := range servers {
		p.start(t, i+1, servers[0].peers+" "+servers[1].peers+" "+servers[2].peers, 0)
	}
	awaitVoters(t, servers)
	var visits int
	until(t, "a read", func() bool { return servers[2].call("GET", "/visits", &visits) == nil })
	if visits != 1 {
		t.Errorf("the counter is %d, want 1", visits)
	}
	until(t, "a write", func() bool { return servers[2].call("POST", "/visits", &visits) == nil })
}
