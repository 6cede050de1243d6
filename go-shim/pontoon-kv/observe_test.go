package main

import (
	"fmt"
	"os"
	"strconv"
	"strings"
	"time"
)

func (c *cluster) must(err error) {
	c.Helper()
	if err != nil {
		c.Fatal(err)
	}
}

// output is all that a server has printed.
func (c *cluster) output(p *process) string {
	log, _ := os.ReadFile(c.path("log", p.id))
	return string(log)
}

// query sends a command to one server, and follows no redirect.
func (c *cluster) query(p *process, args ...string) (string, error) {
	return callReadOnly(p.clients, access{}, 3*time.Second, args...)
}

// callReadOnly is callOnce on a connection on which a follower serves reads.
func callReadOnly(at string, a access, limit time.Duration, args ...string) (string, error) {
	conn, err := dialWithin(limit, at, a)
	if err != nil {
		return "", err
	}
	defer conn.Close()
	if _, err := conn.call(limit, "READONLY"); err != nil && !isRejection(err) { // the command may be the one that authenticates
		return "", err
	}
	return conn.call(limit, args...)
}

// info has the fields of a server's INFO, or none if it does not reply.
func (c *cluster) info(p *process) map[string]string {
	text, _ := c.query(p, "INFO")
	fields := map[string]string{}
	for line := range strings.FieldsSeq(text) {
		if name, value, ok := strings.Cut(line, ":"); ok {
			fields[name] = value
		}
	}
	return fields
}

// number is a numeric field of a running server's INFO.
func (c *cluster) number(p *process, field string) (n uint64) {
	c.Helper()
	c.until(fmt.Sprintf("server %d reports %s", p.id, field), func() bool {
		var err error
		n, err = strconv.ParseUint(c.info(p)[field], 10, 64)
		return err == nil
	})
	return n
}

// catchUp waits until a server serves a linearizable read itself.
func (c *cluster) catchUp(p *process) {
	c.Helper()
	c.until(fmt.Sprintf("server %d serves a read", p.id), func() bool {
		_, err := c.query(p, "GET", "progress")
		return err == nil
	})
}

// settleAll waits until the servers are voters of a cluster with an ID, and all trust each other.
func (c *cluster) settleAll(servers []*process) {
	c.Helper()
	for _, p := range servers {
		c.catchUp(p)
	}
	for _, p := range servers {
		c.until(fmt.Sprintf("server %d trusts %d voters", p.id, len(servers)), func() bool {
			nodes, _ := c.query(p, "CLUSTER", "NODES")
			info := c.info(p)
			return strings.Count(nodes, "\n") == len(servers) && !strings.Contains(nodes, "nofailover") &&
				strings.Trim(info["cluster_id"], "0") != "" && info["untrusted"] == ""
		})
	}
}

// describe logs the state and the last output of a server.
func (c *cluster) describe(p *process) {
	nodes, err := c.query(p, "CLUSTER", "NODES")
	output := c.output(p)
	c.Logf("server %d (%v): %v\n%s\nIt wrote:\n%s", p.id, err, c.info(p), nodes, output[max(0, len(output)-3000):])
}
