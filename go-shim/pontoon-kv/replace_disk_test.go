package main

import (
	"fmt"
	"os"
	"testing"
)

// These tests follow the manual's steps for a lost disk with -id, -bootstrap and -join.

// successorOf prepares a server with a new ID and an empty directory, at the addresses of a lost one.
func (c *cluster) successorOf(lost, member *process) *process {
	p := c.add(os.Args[0])
	p.proxy.listener.Close()
	p.listen, p.proxy, p.clients = lost.listen, lost.proxy, lost.clients
	p.join(member)
	return p
}

func TestOlderFlagsReplaceADiskUnderANewID(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 3)
	first, lost, third := c.all[0], c.all[1], c.all[2]
	c.expect(first, "SET paid yes", "+OK")
	c.settleAll(c.all)
	lost.kill()

	c.expect(first, fmt.Sprint("RAFT REMOVE ", lost.id), "+OK")
	fresh := c.successorOf(lost, first)
	c.start(fresh)
	c.settleAll([]*process{first, third, fresh})

	first.kill()
	c.lead(fresh)
	c.expect(fresh, "GET paid", "yes")
}

func TestOlderFlagsReplaceOneOfTwoDisksByARecovery(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 2)
	survivor, lost := c.all[0], c.all[1]
	c.expect(lost, "SET paid yes", "+OK")
	killAll(c.all)

	c.must(recoverCommand([]string{survivor.folder}))
	survivor.flags = []string{"-address", survivor.address()}
	c.start(survivor)
	fresh := c.successorOf(lost, survivor)
	c.start(fresh)
	c.settleAll([]*process{survivor, fresh})

	c.lead(fresh)
	c.expect(fresh, "GET paid", "yes")
}
