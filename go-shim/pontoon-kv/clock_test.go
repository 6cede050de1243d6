package main

import (
	"fmt"
	"strconv"
	"strings"
	"testing"
	"time"
)

// lead makes a server the leader, and has it write an entry.
func (c *cluster) lead(p *process) {
	c.Helper()
	c.until(fmt.Sprintf("server %d leads", p.id), func() bool {
		ask(p.clients, access{}, "RAFT", "LEADER", p.proxy.address)
		reply, _ := c.query(p, "SET", "progress", "1")
		return reply == "OK"
	})
}

func TestClockSkewCostsOnceAndIsReported(t *testing.T) {
	t.Parallel()
	c, status := newCluster(t, 3), free(t)
	right, fast := c.all[0], c.all[2]
	c.lead(right)
	began := time.Now()
	c.expect(right, "SET year x EX 31536000", "+OK")
	fast.kill()
	fast.env = []string{"PONTOON_KV_SKEW=1h"}
	c.start(fast, "-status", status)
	checkLoss := func() {
		t.Helper()
		reply, err := ask(right.clients, access{}, "TTL", "year")
		left, _ := strconv.Atoi(reply)
		if lost := 365*24*time.Hour - time.Duration(left)*time.Second; lost < time.Hour-time.Second || lost > time.Hour+time.Since(began)+time.Second {
			t.Fatalf("a skew of an hour has cost %v (%v)", lost, err)
		}
	}
	for round := range 3 {
		c.lead(fast)
		if round == 1 { // the leader knows the log's clock only from its replay
			right.kill()
			c.start(right)
		}
		c.lead(right)
		checkLoss()
	}
	warning := fmt.Sprintf("clock of server %d is 1h0m0s ahead", c.serverID(fast))
	c.until("the skew is reported", func() bool {
		return strings.Contains(c.output(right), warning) && strings.HasPrefix(get(status, "/health"), "warning: the clock of server") &&
			strings.Contains(get(status, "/metrics"), "pontoon_kv_clock_skew_seconds 3")
	})

	// After the correction, absolute times have their meaning again.
	fast.kill()
	fast.env = nil
	c.start(fast)
	c.until("the log's clock follows the correction", func() bool {
		c.lead(right)
		c.query(right, "SET", "soon", "x", "EXAT", fmt.Sprint(time.Now().Add(30*time.Minute).Unix()))
		found, _ := c.query(right, "GET", "soon")
		return found == "x"
	})
	c.lead(fast)
	c.expect(right, "RAFT CLOCK", "+OK")
	checkLoss()
}
