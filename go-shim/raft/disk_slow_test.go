package raft_test

import (
	"bytes"
	"log/slog"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"pontoon.dev/go-shim/raft"
	"pontoon.dev/go-shim/raft/rafttest"
)

func TestEveryFaultNamesADiskThatTakesSeconds(t *testing.T) {
	for _, delay := range []time.Duration{1500 * time.Millisecond, 2500 * time.Millisecond, 5 * time.Second} {
		rafttest.Run(t, 3, func(c *rafttest.Cluster) {
			c.New = func(config raft.Config) (*raft.Node, error) {
				return raft.New(config, &journal{}, c.Stores[config.ID], c.Network.Endpoint(config.ID))
			}
			c.StartAll()
			for _, node := range c.Nodes {
				c.Until("the server is healthy", func() bool { return node.Health() == nil })
			}
			for _, store := range c.Stores {
				store.SetDelay(delay)
			}
			faults := 0
			for range 300 {
				for _, node := range c.Nodes {
					node.Start([]byte("write"))
					if err := node.Health(); err != nil {
						faults++
						if !strings.Contains(err.Error(), "disk") {
							t.Errorf("with saves of %v: %v", delay, err)
							return
						}
					}
				}
				time.Sleep(200 * time.Millisecond)
			}
			if faults == 0 && delay > 2*time.Second {
				t.Errorf("saves of %v caused no fault", delay)
			}
		})
	}
}

func TestLeaderLogsItsSlowDiskOnceIfTheOthersAreFast(t *testing.T) {
	const fast, slow = 2 * time.Millisecond, 400 * time.Millisecond
	for _, row := range []struct {
		leader, first, second time.Duration
		lines                 int
	}{{slow, fast, fast, 1}, {slow, slow, fast, 0}, {slow, slow / 2, slow / 2, 0}, {fast, slow, slow, 0}, {fast, 0, 0, 0}} {
		rafttest.Run(t, 3, func(c *rafttest.Cluster) {
			var log bytes.Buffer
			logger := slog.New(slog.NewTextHandler(&log, nil))
			c.New = func(config raft.Config) (*raft.Node, error) {
				config.Logger = logger
				return raft.New(config, &journal{}, c.Stores[config.ID], c.Network.Endpoint(config.ID))
			}
			c.StartAll()
			leader, others := c.Leader(), []time.Duration{row.first, row.second}
			for id, node := range c.Nodes {
				delay := row.leader
				if node != leader {
					delay, others = others[0], others[1:]
				}
				c.Stores[id].SetDelay(delay)
			}
			for range 200 {
				leader.Start([]byte("write"))
				time.Sleep(70 * time.Millisecond)
			}
			synctest.Wait()
			if strings.Count(log.String(), "RAFT LEADER") != row.lines || leader.Health() != nil || c.Leader() != leader {
				t.Errorf("%+v: health %v, log:\n%s", row, leader.Health(), &log)
			}
		})
	}
}
