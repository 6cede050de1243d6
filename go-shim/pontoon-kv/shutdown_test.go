package main

import (
	"fmt"
	"slices"
	"strings"
	"syscall"
	"testing"

	"pontoon.dev/go-shim/raft"
)

// terminate sends SIGTERM to a server that is up, and expects a clean exit.
func (c *cluster) terminate(p *process) {
	c.Helper()
	c.expect(p, "INFO", "pontoon_id:")
	p.signal(syscall.SIGTERM)
	c.until(fmt.Sprintf("server %d exits", p.id), p.hasExited)
	if state := p.command.ProcessState; !state.Success() {
		c.Fatalf("server %d after SIGTERM: %v", p.id, state)
	}
}

func TestTerminatedLeaderLeavesASuccessor(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 3)
	c.settleAll(c.all)
	isLeader := func(p *process) bool { return c.info(p)["role"] == "leader" }
	at := -1
	c.until("a leader", func() bool {
		at = slices.IndexFunc(c.all, isLeader)
		return at >= 0
	})
	c.terminate(c.all[at])
	if !slices.ContainsFunc(c.all, isLeader) {
		t.Error("no server leads after the leader has exited")
	}
}

func TestOverloadAsksTheClientToRetry(t *testing.T) {
	if reply := string(new(server).rejection(nil, raft.ErrOverloaded).data); !strings.HasPrefix(reply, "TRYAGAIN ") || strings.Contains(reply, "may have been executed") {
		t.Error(reply)
	}
}
