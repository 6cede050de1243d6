package metrics_test

import (
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"pontoon.dev/go-shim/metrics"
	"pontoon.dev/go-shim/raft"
	"pontoon.dev/go-shim/raft/rafttest"
)

func TestWaitingIsNotCountedAsRejecting(t *testing.T) {
	rafttest.Run(t, 3, func(c *rafttest.Cluster) {
		c.New = func(config raft.Config) (*raft.Node, error) {
			config.MaxBacklogBytes = 3 << 20
			return raft.New(config, nothing{}, c.Stores[config.ID], c.Network.Endpoint(config.ID))
		}
		c.StartAll()
		leader := c.Leader()
		time.Sleep(time.Second)
		for _, store := range c.Stores {
			store.SetDelay(time.Second)
		}
		for range 3 {
			go leader.Propose(c.Context(), make([]byte, 1<<20))
			synctest.Wait()
		}
		waited := leader.Stats().Waited
		if _, err := leader.Propose(c.Context(), nil); !errors.Is(err, raft.ErrOverloaded) || waited == 0 {
			c.Fatalf("%d commands have waited, and the next returns %v", waited, err)
		}
		registry := prometheus.NewPedanticRegistry()
		registry.MustRegister(metrics.New(leader, nil))
		families, err := registry.Gather()
		counts := map[string]float64{}
		for _, family := range families {
			counts[family.GetName()] = family.GetMetric()[0].GetCounter().GetValue()
		}
		if counts["pontoon_raft_overloaded_total"] != 1 || counts["pontoon_raft_commands_waited_total"] != float64(waited) {
			c.Errorf("want one rejection and %d waits: %v (%v)", waited, counts, err)
		}
	})
}
