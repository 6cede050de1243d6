package main

import (
	"strings"
	"testing"
	"time"

	"pontoon.dev/go-shim/raft"
	"pontoon.dev/go-shim/raft/rafttest"
)

// throttledStorage takes simulated time for each byte, and for each check of its files.
type throttledStorage struct {
	raft.Storage
	perByte, perCheck time.Duration
}

func (s throttledStorage) Save(change *raft.Change) error {
	for _, entry := range change.Entries {
		time.Sleep(time.Duration(len(entry.Data)) * s.perByte)
	}
	return s.Storage.Save(change)
}

func (s throttledStorage) CheckFiles() error {
	time.Sleep(s.perCheck)
	return nil
}

func startThrottled(c *rafttest.Cluster, storage throttledStorage, configure func(*raft.Config)) (s *server) {
	c.New = func(config raft.Config) (*raft.Node, error) {
		config.SnapshotDir = c.TempDir()
		configure(&config)
		storage.Storage = c.Stores[config.ID]
		db := newDatabase()
		node, err := raft.New(config, db, storage, c.Network.Endpoint(config.ID))
		if err == nil {
			s = newServer(node, db, access{})
		}
		return node, err
	}
	c.StartAll()
	c.Until("a cluster ID", s.isUpgraded)
	return s
}

func TestPipelinesDoNotTimeOutOnASlowDisk(t *testing.T) {
	const clients, count = 4, 250
	rafttest.Run(t, 1, func(c *rafttest.Cluster) {
		s := startThrottled(c, throttledStorage{perByte: time.Second / (256 << 10)}, func(*raft.Config) {})
		replies := make(chan string)
		for range clients {
			go func() { replies <- receivePipeline(s, sets(count)) }()
		}
		for range clients {
			if got := strings.Count(<-replies, "+OK"); got != count {
				c.Errorf("%d of %d writes succeeded", got, count)
			}
		}
	})
}

func TestSlowCheckOfTheDiskDelaysNoWrite(t *testing.T) {
	rafttest.Run(t, 1, func(c *rafttest.Cluster) {
		s := startThrottled(c, throttledStorage{perByte: 20 * time.Microsecond, perCheck: 10 * time.Second}, func(config *raft.Config) {
			config.SnapshotBytes, config.MaxBacklogBytes = 8<<10, 64<<10
		})
		for i := range 100 {
			began := time.Now()
			reply := receivePipeline(s, sets(1))
			if took := time.Since(began); reply != "+OK\r\n" || took > time.Second {
				c.Fatalf("write %d got %q after %v", i, reply, took)
			}
		}
	})
}
