package metrics_test

import (
	"bytes"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"pontoon.dev/go-shim/metrics"
	"pontoon.dev/go-shim/raft"
	"pontoon.dev/go-shim/raft/rafttest"
)

// unevenStorage delays its saves in turn, and observes them with the histogram of Prometheus's own library.
type unevenStorage struct {
	raft.Storage
	delays   []time.Duration
	saves    int
	observed prometheus.Histogram
}

func (s *unevenStorage) Save(change *raft.Change) error {
	delay := s.delays[s.saves%len(s.delays)]
	s.saves++
	time.Sleep(delay)
	s.observed.Observe(delay.Seconds())
	return s.Storage.Save(change)
}

func TestHistogramHasTheDurationOfEverySave(t *testing.T) {
	const name = "pontoon_raft_save_duration_seconds"
	delays := []time.Duration{0, 125 * time.Microsecond, 126 * time.Microsecond, 3 * time.Millisecond, 0, 70 * time.Millisecond}
	rafttest.Run(t, 3, func(c *rafttest.Cluster) {
		stores := map[uint64]*unevenStorage{}
		c.New = func(config raft.Config) (*raft.Node, error) {
			store := &unevenStorage{Storage: c.Stores[config.ID], delays: delays}
			if config.ID == 3 {
				store.delays = []time.Duration{8 * time.Second, 9 * time.Second} // the second exceeds the last bucket
			}
			store.observed = prometheus.NewHistogram(prometheus.HistogramOpts{Name: name, Buckets: prometheus.ExponentialBuckets(0.000125, 2, 17)})
			stores[config.ID] = store
			return raft.New(config, nothing{}, store, c.Network.Endpoint(config.ID))
		}
		c.StartAll()
		leader := c.Leader()
		var burst sync.WaitGroup
		for range 40 {
			burst.Go(func() {
				if _, err := leader.Propose(c.Context(), bytes.Repeat([]byte("x"), 100<<10)); err != nil {
					c.Error(err)
				}
			})
		}
		burst.Wait()
		time.Sleep(30 * time.Second)
		synctest.Wait()
		for id, node := range c.Nodes {
			got, want := gather(c.T, metrics.New(node, nil), name), gather(c.T, stores[id].observed, name)
			if got != want || node.Stats().Saves < 2 {
				c.Errorf("server %d exports\n%v\ninstead of\n%v", id, got, want)
			}
		}
	})
}

func TestHistogramsHaveTheDurationsOfReadsAndProposals(t *testing.T) {
	rafttest.Run(t, 3, func(c *rafttest.Cluster) {
		c.New = func(config raft.Config) (*raft.Node, error) {
			config.ForwardProposals = true
			return raft.New(config, nothing{}, c.Stores[config.ID], c.Network.Endpoint(config.ID))
		}
		c.StartAll()
		c.Leader()
		for id, node := range c.Nodes {
			for name, call := range map[string]func() error{
				"pontoon_raft_read_duration_seconds":    func() error { return node.Read(c.Context()) },
				"pontoon_raft_propose_duration_seconds": func() error { _, err := node.Propose(c.Context(), nil); return err },
			} {
				observed := prometheus.NewHistogram(prometheus.HistogramOpts{Name: name, Buckets: prometheus.ExponentialBuckets(0.000125, 2, 17)})
				for _, delay := range []time.Duration{0, 100 * time.Microsecond, 3 * time.Millisecond, 70 * time.Millisecond} {
					c.Network.SetLinks(rafttest.Link{Delay: delay})
					began := time.Now()
					if err := call(); err != nil {
						c.Fatal(err)
					}
					observed.Observe(time.Since(began).Seconds())
				}
				if got, want := gather(c.T, metrics.New(node, nil), name), gather(c.T, observed, name); got != want {
					c.Errorf("server %d exports %s as\n%v\ninstead of\n%v", id, name, got, want)
				}
			}
		}
	})
}

// histogram has its limits and its sum in microseconds.
type histogram struct {
	limits, counts [17]uint64
	count, sum     uint64
}

func gather(t *testing.T, collector prometheus.Collector, name string) (h histogram) {
	registry := prometheus.NewPedanticRegistry()
	registry.MustRegister(collector)
	families, err := registry.Gather()
	if err != nil {
		t.Fatal(err)
	}
	microseconds := func(seconds float64) uint64 { return uint64(seconds*1e6 + 0.5) }
	for _, family := range families {
		if family.GetName() == name {
			found := family.GetMetric()[0].GetHistogram()
			h.count, h.sum = found.GetSampleCount(), microseconds(found.GetSampleSum())
			for i, bucket := range found.GetBucket() {
				h.limits[i], h.counts[i] = microseconds(bucket.GetUpperBound()), bucket.GetCumulativeCount()
			}
		}
	}
	return h
}
