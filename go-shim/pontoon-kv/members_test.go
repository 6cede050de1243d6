package main

import (
	"fmt"
	"os"
	"strings"
	"testing"

	"pontoon.dev/go-shim/raft"
)

func TestLeaderShowsAStoppedMember(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 3)
	leader, stopped := c.all[0], c.all[2]
	c.lead(leader)
	stopped.kill()
	c.expect(leader, "CLUSTER NODES", stopped.clients+"@0 slave,fail ", " disconnected")
	c.expect(c.all[1], "RAFT MEMBERS", stopped.proxy.address, "leader")
	c.expect(leader, "RAFT REMOVE "+stopped.clients, "no member has the address")
	c.expect(leader, "RAFT REMOVE "+c.all[1].proxy.address, "only if it is lost for good", fmt.Sprintf("server %d is %s", c.serverID(stopped), stopped.proxy.address))
	c.expect(c.all[1], "RAFT REMOVE "+stopped.proxy.address, "+OK")
	if id, err := parseID(nodeName(16)); id != 16 {
		t.Errorf("the name of server 16 is read as %d, %v", id, err)
	}
}

func TestOnlyRaftAddUndoesADemotion(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 2)
	leader, demoted := c.all[0], c.all[1]
	c.lead(leader)
	c.expect(leader, "SET paid yes", "+OK")
	c.expect(leader, "RAFT DEMOTE "+demoted.proxy.address, "+OK")
	listen := demoted.proxy.address

	demoted.kill()
	c.start(demoted)
	c.settled(demoted)
	c.expect(leader, "CLUSTER NODES", demoted.clients+"@0 slave,nofailover")

	c.expect(leader, fmt.Sprint("RAFT ADD ", listen, " ", listen, " ", demoted.clients), "+OK")
	c.settleAll(c.all)
}

func TestRaftAddNeitherAddsNorMovesAServer(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 1)
	p, unused := c.all[0], free(t)
	add := fmt.Sprint("RAFT ADD ", c.serverID(p), " ")
	stored := fmt.Sprintf("has the addresses %s and %s", p.proxy.address, p.clients)
	c.expect(p, add+p.proxy.address+" "+unused, stored)
	c.expect(p, add+unused+" "+p.clients, stored)
	c.expect(p, add+p.proxy.address+" "+unused+" FORCE", "syntax error")
	c.expect(p, "RAFT ADD 4 "+unused+" "+free(t), "server 4 is not a member", "-peers")
	c.expect(p, "RAFT MEMBERS", p.proxy.address, p.clients)
}

func TestServerStoresItsNewClientAddress(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 2)
	moved := c.all[1]
	moved.kill()
	moved.clients = free(t)
	c.listPeers(c.all)
	c.start(moved)
	c.expect(c.all[0], "CLUSTER NODES", moved.clients+"@")
}

func TestCopyDoesNotDisplaceARunningMember(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 2)
	original, copied := c.all[1], c.add(os.Args[0])
	original.kill()
	c.must(os.CopyFS(copied.folder, os.DirFS(original.folder)))
	c.listPeers(c.all)
	c.startAll(c.all[1:])
	c.until("the copy is rejected", copied.hasExited)
	if output := c.output(copied); !strings.Contains(output, "belongs to "+original.proxy.address) {
		t.Error(output)
	}
	c.settleAll(c.all[:2])
}

func TestOnlyTheClientAddressOfAllMembersIsShared(t *testing.T) {
	balanced := []raft.Member{{Address: "a:1,lb:2"}, {Address: "b:1,lb:2"}}
	if !isShared(balanced, "lb:2") || isShared(balanced[:1], "lb:2") || isShared(balanced, "a:2") {
		t.Error("only the address of all of several members is a load balancer's")
	}
}
