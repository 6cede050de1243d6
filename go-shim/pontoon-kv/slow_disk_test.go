package main

import (
	"strings"
	"testing"
	"time"

	"pontoon.dev/go-shim/raft"
	"pontoon.dev/go-shim/raft/rafttest"
)

// throttledStorage takes simulated time for each byte, for each sync of entries, and for each check of its files.
type throttledStorage struct {
	raft.Storage
	perByte, perSync, perCheck time.Duration
}

func (s throttledStorage) Save(change *raft.Change) error {
	for _, entry := range change.Entries {
		time.Sleep(time.Duration(len(entry.Data)) * s.perByte)
	}
	if len(change.Entries) > 0 {
		time.Sleep(s.perSync)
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
	c.Until("a cluster ID", s.hasClusterID)
	return s
}

// The timeout applies to each part of a pipeline, and not to the whole. These parts have bufferSize.
func TestPipelinesDoNotTimeOutOnASlowDisk(t *testing.T) {
	for _, load := range []struct {
		name                    string
		clients, bytesPerSecond int
		pipeline                string
	}{
		{"one client", 1, 64 << 10, sets(250)},
		{"few clients", 4, 256 << 10, sets(250)},
		{"many clients", 128, 256 << 10, sets(40)},
		{"as many clients as the disk serves in time", 170, 256 << 10, sets(20)},
		{"two values exceed a buffer", 200, 256 << 10, strings.Repeat(pack("SET", "k", strings.Repeat("v", 8<<10)), 8)},
		{"large value at the end", 1, 256 << 10, sets(200) + pack("SET", "k", strings.Repeat("v", 2<<20))},
	} {
		t.Run(load.name, func(t *testing.T) {
			rafttest.Run(t, 1, func(c *rafttest.Cluster) {
				disk := throttledStorage{perByte: time.Second / time.Duration(load.bytesPerSecond)}
				s, replies := startThrottled(c, disk, func(*raft.Config) {}), make(chan string)
				for range load.clients {
					go func() { replies <- receivePipeline(s, load.pipeline) }()
				}
				succeeded := 0
				for range load.clients {
					succeeded += strings.Count(<-replies, "+OK")
				}
				if sent := load.clients * strings.Count(load.pipeline, "SET"); succeeded != sent {
					c.Errorf("%d of %d writes succeeded", succeeded, sent)
				}
			})
		})
	}
}

func TestLongPipelineSharesSyncs(t *testing.T) {
	rafttest.Run(t, 1, func(c *rafttest.Cluster) {
		s, pipeline := startThrottled(c, throttledStorage{perSync: time.Second}, func(*raft.Config) {}), sets(256)
		servePipeline(s, sets(1)) // waits for the syncs of the server's start, which must not be counted
		began := time.Now()
		succeeded := strings.Count(servePipeline(s, pipeline), "+OK")
		syncs, fewest := int(time.Since(began)/time.Second), len(pipeline)/partBytes
		if succeeded != 256 || syncs < fewest || syncs > fewest+fewest/4 {
			c.Errorf("%d writes succeeded with %d syncs, and the pipeline has %d parts", succeeded, syncs, fewest)
		}
	})
}

// With 60 clients, the disk could not write a grown part of each pipeline within the timeout.
func TestGrownPartsDoNotTimeOutOnASlowDisk(t *testing.T) {
	for _, load := range []struct{ clients, bytesPerSecond int }{{1, 8 << 10}, {9, 64 << 10}, {16, 256 << 10}, {36, 256 << 10}, {60, 256 << 10}} {
		rafttest.Run(t, 1, func(c *rafttest.Cluster) {
			const count = 60
			disk := throttledStorage{perByte: time.Second / time.Duration(load.bytesPerSecond)}
			s, replies := startThrottled(c, disk, func(*raft.Config) {}), make(chan string)
			for range load.clients {
				go func() { replies <- servePipeline(s, sets(count)) }()
			}
			succeeded := 0
			for range load.clients {
				succeeded += strings.Count(<-replies, "+OK")
			}
			if succeeded != load.clients*count {
				c.Errorf("%+v: %d of %d writes succeeded", load, succeeded, load.clients*count)
			}
		})
	}
}

func TestLargeCommandsShareASlowSync(t *testing.T) {
	rafttest.Run(t, 1, func(c *rafttest.Cluster) {
		const clients = 60
		s := startThrottled(c, throttledStorage{perSync: timeout / 4}, func(*raft.Config) {})
		command, replies := pack("SET", "k", strings.Repeat("v", 1<<20)), make(chan string)
		for range clients {
			go func() { replies <- receivePipeline(s, command) }()
		}
		succeeded := 0
		for range clients {
			succeeded += strings.Count(<-replies, "+OK")
		}
		if succeeded != clients {
			c.Errorf("%d of %d writes succeeded", succeeded, clients)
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
