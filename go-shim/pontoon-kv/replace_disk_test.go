package main

import (
	"os"
	"testing"
)

// These tests follow the manual's steps for a lost disk.

func TestEmptyDirectoryReplacesAMemberUnderANewID(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 3)
	first, lost := c.all[0], c.all[1]
	c.expect(first, "SET paid yes", "+OK")
	before := c.serverID(lost)
	lost.kill()

	c.must(os.RemoveAll(lost.folder))
	c.start(lost)
	c.settleAll(c.all)
	if c.serverID(lost) == before {
		t.Errorf("the new disk has the ID %d again", before)
	}

	first.kill()
	c.lead(lost)
	c.expect(lost, "GET paid", "yes")
}

func TestRecoveryReplacesOneOfTwoDisks(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 2)
	survivor, lost := c.all[0], c.all[1]
	c.expect(lost, "SET paid yes", "+OK")
	killAll(c.all)

	c.must(os.RemoveAll(lost.folder))
	c.must(recoverCommand([]string{survivor.folder}))
	c.startAll([]*process{lost, survivor})
	c.settleAll(c.all)

	c.lead(lost)
	c.expect(lost, "GET paid", "yes")
}
