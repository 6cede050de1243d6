package main

import (
	"fmt"
	"os"
	"reflect"
	"strings"
	"testing"
	"time"

	"pontoon.dev/go-shim/pontoon-kv/internal/address"
	"pontoon.dev/go-shim/raft"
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
	c.expect(p, "INFO", fmt.Sprintf("pontoon_id:%d\r\n", p.id), "untrusted:\r\n")
}

// The steps of docs/reference/chosen-ids.md: a replaced disk, new addresses, recovery, and a wrong directory.
func TestOperatorProcedures(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 3)
	first, second, third := c.all[0], c.all[1], c.all[2]
	c.expect(first, "SET paid yes", "+OK")
	for _, p := range c.all {
		c.settled(p)
	}

	second.kill()
	if err := os.RemoveAll(second.folder); err != nil {
		t.Fatal(err)
	}
	c.start(second, "-found", c.found)
	c.settled(second)

	c.found = ""
	for _, p := range c.all {
		p.kill()
		p.listen, p.clients = free(t), free(t)
		c.found += fmt.Sprintf("%d=%s ", p.id, address.Join(p.listen, p.clients))
	}
	for _, p := range c.all {
		c.start(p, "-found", c.found)
	}
	for _, p := range c.all {
		c.expect(p, "CLUSTER NODES", first.clients+"@", second.clients+"@", third.clients+"@")
		c.settled(p)
	}

	if err := recoverCommand([]string{third.folder}); err == nil {
		t.Error("the directory of a running server was recovered")
	}
	third.kill()
	if err := recoverCommand([]string{third.folder}); err != nil {
		t.Fatal(err)
	}
	c.start(third, "-found", c.found)
	c.expect(third, "INFO", "pontoon_id:3\r\n", "role:leader")
	c.expect(third, "SET paid twice", "+OK")
	c.expect(first, "GET paid", "yes")
	c.until("the old leader reports the new cluster", func() bool {
		one, _ := os.ReadFile(c.path("log", 1))
		two, _ := os.ReadFile(c.path("log", 2))
		return strings.Contains(string(one)+string(two), "but server 3 replies from storage")
	})
}

func TestOnlyAMovedMajorityOverridesStoredAddresses(t *testing.T) {
	members := func(addresses ...string) (all []raft.Member) {
		for i, address := range addresses {
			all = append(all, raft.Member{ID: uint64(i + 1), Address: address})
		}
		return all
	}
	found := members("a", "b", "c")
	for name, test := range map[string]struct {
		own          string
		stored, want []raft.Member
	}{
		"all moved":             {"a", members("x", "y", "z"), found},
		"none moved":            {"a", found, nil},
		"only this one moved":   {"a", members("x", "b", "c"), nil},
		"-found is outdated":    {"x", members("x", "y", "z"), nil},
		"the others were moved": {"a", members("a", "y", "z"), nil},
	} {
		if got := movedMembers(&options{id: 1, address: test.own}, found, test.stored); !reflect.DeepEqual(got, test.want) {
			t.Errorf("%s: %v, want %v", name, got, test.want)
		}
	}
}

func TestJoinFlagKeepsADemotion(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 1)
	first, second := c.all[0], c.add(os.Args[0])
	second.join(first)
	c.expect(first, "SET paid yes", "+OK")
	for round, prepare := range []func(){
		func() {},
		func() { c.expect(first, "RAFT DEMOTE 2", "+OK"); second.kill() },
		func() { second.kill(); second.folder = c.path("new-disk", 2) },
	} {
		prepare()
		c.start(second)
		c.until("server 2 has joined", func() bool {
			log, _ := os.ReadFile(c.path("log", 2))
			return strings.Count(string(log), "server 2 has joined") > round
		})
		if nodes, err := ask(first.clients, access{}, "CLUSTER", "NODES"); err != nil || strings.Contains(nodes, "nofailover") != (round > 0) {
			t.Fatalf("after start %d: %s %v", round+1, nodes, err)
		}
	}
}

// Clients would be redirected to a wrong client address whenever its server leads.
func TestWrongClientAddressIsRejected(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 2)
	first, second, unused := c.all[0], c.all[1], free(t)
	c.settleAll(c.all)
	add := "RAFT ADD 2 " + second.proxy.address + " "
	c.expect(first, add+first.clients, "server 1 replies there")
	c.until("a silent address is rejected", func() bool {
		_, err := ask(first.clients, access{}, strings.Fields(add+unused)...)
		return err != nil && strings.Contains(err.Error(), "does not reply at")
	})
	c.expect(first, "CLUSTER NODES", second.clients+"@")
	c.lead(first)
	c.expect(first, add+unused+" FORCE", "+OK")
	c.expect(first, "CLUSTER NODES", unused+"@")

	balanced := []raft.Member{{Address: "a:1,lb:2"}, {Address: "b:1,lb:2"}}
	if !isShared(balanced, "lb:2") || isShared(balanced[:1], "lb:2") || isShared(balanced, "a:2") {
		t.Error("only the address of all of several members is a load balancer's")
	}
}
