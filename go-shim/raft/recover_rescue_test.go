package raft_test

import (
	"bytes"
	"os"
	"strings"
	"testing"
	"time"
)

// The leader's disk hangs while it acknowledges writes, and the other servers are then lost.
func TestAdviceAfterALostMajoritySavesTheWritesThatOnlyMemoryHas(t *testing.T) {
	runBulk(t, bulkOptions{}, func(c *bulk) {
		leader, first, second := c.roles()
		c.write(leader, 1, 1)
		c.Stores[leader].SetDelay(time.Hour)
		c.write(leader, 5, 1)
		node := c.Nodes[leader]
		acknowledged := node.State().AppliedIndex
		c.Crash(first)
		c.Crash(second)
		time.Sleep(time.Minute)
		info, err := node.Rescue(c.Context(), &bytes.Buffer{})
		stored, _ := c.Stores[leader].Load()
		if err != nil || info.Index != acknowledged || uint64(len(stored.Entries)) >= acknowledged {
			c.Fatalf("of %d entries, the rescue has %d (%v), and the log %d", acknowledged, info.Index, err, len(stored.Entries))
		}
	})
	manual, err := os.ReadFile("../../docs/recover.md")
	if err != nil {
		t.Fatal(err)
	}
	_, steps, _ := strings.Cut(string(manual), "## Recover from a lost majority")
	_, steps, _ = strings.Cut(strings.ToLower(steps), "\n1. ")
	if beforeStop, _, _ := strings.Cut(steps, "stop"); !strings.Contains(beforeStop, "rescue") {
		t.Error("the steps of a recovery stop a server before they rescue it")
	}
}
