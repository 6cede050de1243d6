package raft_test

import (
	"strings"
	"testing"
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
