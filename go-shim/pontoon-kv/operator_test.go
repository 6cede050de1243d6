package main

import (
	"fmt"
	"strings"
	"testing"
	"time"
)

// until waits for a condition of real processes.
func (c *cluster) until(what string, condition func() bool) {
	c.Helper()
	for deadline := time.Now().Add(time.Minute); !condition(); time.Sleep(20 * time.Millisecond) {
		if time.Now().After(deadline) {
			c.Fatalf("after a minute still not: %s", what)
		}
	}
}

// expect repeats a command at a server until the reply contains every part.
func (c *cluster) expect(p *process, command string, parts ...string) {
	c.Helper()
	c.until(fmt.Sprintf("server %d replies %q to %s", p.id, parts, command), func() bool {
		cl := &client{c: c, at: p.clients}
		defer cl.hangUp()
		reply, _, err := cl.do(strings.Fields(command)...)
		reply = fmt.Sprint(reply, err)
		for _, part := range parts {
			if !strings.Contains(reply, part) {
				return false
			}
		}
		return true
	})
}

// settled waits until a server follows a leader and trusts every storage.
func (c *cluster) settled(p *process) {
	c.Helper()
	c.expect(p, "GET paid", "yes")
	c.expect(p, "INFO", fmt.Sprintf("pontoon_id:%d\r\n", c.serverID(p)), "untrusted:\r\n")
}

func TestRecoveredServerWaitsBesideItsOldCluster(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 3)
	first, third := c.all[0], c.all[2]
	c.expect(first, "SET paid yes", "+OK")
	c.settled(third)
	if err := recoverCommand([]string{third.folder}); err == nil {
		t.Error("the directory of a running server was recovered")
	}
	third.kill()
	c.must(recoverCommand([]string{third.folder}))
	c.start(third)
	c.until("the recovered server says why it rejects writes", func() bool {
		_, err := c.query(third, "SET", "paid", "twice")
		if err == nil {
			t.Fatal("the recovered server has acknowledged a write")
		}
		return strings.Contains(err.Error(), "which has a leader. Keep all files")
	})
	c.expect(first, "GET paid", "yes")
}
