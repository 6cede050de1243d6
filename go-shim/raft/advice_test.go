package raft_test

import (
	"bytes"
	"compress/gzip"
	"errors"
	"strings"
	"testing"
	"time"

	"pontoon.dev/go-shim/internal/test/manual"
	"pontoon.dev/go-shim/raft"
	"pontoon.dev/go-shim/raft/rafttest"
	"pontoon.dev/go-shim/transport"
)

func TestRemovedServerWithANewStorageIsToldThatTheOthersMayServe(t *testing.T) {
	routed(t, 3, func(c *cluster, leader *raft.Node) {
		id := c.other(leader)
		c.Crash(id)
		if err := leader.RemoveServer(c.within(time.Minute), id); err != nil {
			c.Fatal(err)
		}
		time.Sleep(time.Minute)
		c.Stores[id] = &rafttest.Storage{}
		if err := raft.Bootstrap(c.Stores[id], memberAt(1, 1), memberAt(2, 2), memberAt(3, 3)); err != nil {
			c.Fatal(err)
		}
		c.Start(id)
		time.Sleep(detection)
		c.expectHealth(c.Nodes[id], raft.ErrNotAdmitted, rafttest.Address(id), "check the health of the other servers")
		manual.Expect(c, c.Nodes[id].Health(), "If one has a leader, do not recover", "has removed it", "If no server has a leader even then")
	})
}

func TestRejectedServerIsToldOfCertificates(t *testing.T) {
	routed(t, 3, func(c *cluster, leader *raft.Node) {
		id := c.other(leader)
		c.Network.Isolate(id, true)
		c.Start(id)
		time.Sleep(detection / 2)
		for range 10 {
			time.Sleep(time.Second)
			c.expectHealth(c.Nodes[id], raft.ErrNoLeader, "certificates")
		}
	})
}

func TestRejectedTransferSaysWhy(t *testing.T) {
	routed(t, 2, func(c *cluster, leader *raft.Node) {
		for to, want := range map[uint64]string{c.id(leader): "is already the leader", 9: "server 9 is not a member"} {
			if err := leader.TransferLeadership(c.within(time.Minute), to); !errors.Is(err, raft.ErrMembers) || !strings.Contains(err.Error(), want) {
				c.Errorf("to server %d: %v", to, err)
			}
		}
	})
}

func TestCompressedBackupIsRecognized(t *testing.T) {
	var compressed bytes.Buffer
	gzip.NewWriter(&compressed).Close()
	if _, err := raft.CheckBackup(&compressed); !errors.Is(err, raft.ErrBadBackup) || !strings.Contains(err.Error(), "gunzip") {
		t.Error(err)
	}
}

func TestWrapperWithoutSetAddressIsToldOfAddresser(t *testing.T) {
	tcp, err := transport.Listen(transport.Options{ID: 1, Address: "127.0.0.1:0", InsecurePlainText: true})
	if err != nil {
		t.Fatal(err)
	}
	defer tcp.Close()
	wrapper := struct{ raft.Transport }{tcp.Group(1)} // it gets no address, so it opens no connection
	rafttest.Run(t, 1, func(servers *rafttest.Cluster) {
		c := &cluster{Cluster: servers}
		if err := raft.Bootstrap(c.Stores[1], memberAt(1, 1), memberAt(2, 2)); err != nil {
			c.Fatal(err)
		}
		c.New = func(config raft.Config) (*raft.Node, error) {
			config.Voters = nil
			return raft.New(config, &journal{}, c.Stores[1], wrapper)
		}
		c.Start(1)
		time.Sleep(detection)
		c.expectHealth(c.Nodes[1], raft.ErrNoLeader, "no address", "raft.Addresser", "SetAddress")
		if err := c.Nodes[1].Health(); strings.Contains(err.Error(), "repair the network") {
			c.Error(err)
		}
		if !strings.Contains(c.Logs(), "raft.Addresser") {
			c.Error(c.Logs())
		}
	})
}
