package etcd

import (
	"strings"
	"testing"
)

// As in raft/v3, the reply to the next heartbeat reveals the loss, whatever its size.
func TestLostLongMessageIsRepeatedSoon(t *testing.T) {
	c := newCluster(t, 1, 2, 3)
	leader := c.leader()
	follower := c.servers[leader.id%3+1]
	c.propose(leader, strings.Repeat("x", 1<<20))
	c.loses = func(m message) bool { return m.to == follower.id && len(m.context) > 1<<20 }
	c.settle()
	c.loses = nil
	ticks := -1
	c.tick("the follower has the command", func() bool { ticks++; return len(follower.log) > 0 })
	if ticks > 3 {
		t.Errorf("the follower waited %d ticks", ticks)
	}
}

// etcd's transport sends all MsgApps to a member over one stream.
func TestSlowStreamCarriesEachEntryOnce(t *testing.T) {
	const count, size, bytesPerTick = 40, 30_000, 20_000
	c := newCluster(t, 1, 2, 3)
	leader := c.leader()
	follower := c.servers[leader.id%3+1]
	var stream []message
	sent, credit := 0, 0
	enqueue := func(m message) bool {
		if m.to == follower.id {
			stream, sent = append(stream, m), sent+len(m.context)
		}
		return m.to == follower.id
	}
	c.loses = enqueue
	for range count {
		c.propose(leader, strings.Repeat("x", size))
		c.settle()
	}
	c.tick("the follower has the commands", func() bool {
		c.loses = nil
		for credit += bytesPerTick; len(stream) > 0 && len(stream[0].context) <= credit; stream = stream[1:] {
			credit -= len(stream[0].context)
			c.deliver(stream[0].wire())
		}
		c.loses = enqueue
		return len(follower.log) == count
	})
	if ratio := float64(sent) / (count * size); ratio > 1.1 {
		t.Errorf("each byte was sent %.2f times", ratio)
	}
}
