package metrics_test

import (
	"context"
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/testutil"
	"pontoon.dev/go-shim/metrics"
	"pontoon.dev/go-shim/raft"
	"pontoon.dev/go-shim/storage"
	"pontoon.dev/go-shim/transport"
)

type nothing struct{}

func (nothing) Apply(raft.Entry) any        { return nil }
func (nothing) Restore(raft.Snapshot) error { return nil }

// certified is a transport with a valid certificate.
type certified struct{ raft.Transport }

func (certified) CheckCertificate() (time.Time, error) { return time.Unix(2_000_000_000, 0), nil }

// A leader whose only learner never runs shows how far that is behind.
func TestMetrics(t *testing.T) {
	network := &transport.Network{}
	store := &storage.Memory{}
	if err := raft.Bootstrap(store, raft.Member{ID: 1}); err != nil {
		t.Fatal(err)
	}
	node, err := raft.New(raft.Config{ID: 1}, nothing{}, store, certified{network.Endpoint(1)})
	if err != nil {
		t.Fatal(err)
	}
	defer node.Close()
	registry := prometheus.NewPedanticRegistry()
	registry.MustRegister(metrics.New(node, prometheus.Labels{"group": "7"}))
	for err = errors.New("none yet"); err != nil; {
		_, err = node.Propose(context.Background(), []byte("command"))
	}
	if err := node.AddServer(context.Background(), raft.Member{ID: 2, Learner: true}); err != nil {
		t.Fatal(err)
	}
	want := `
# HELP pontoon_raft_certificate_expiry_timestamp_seconds When this server's certificate expires, in Unix time.
# TYPE pontoon_raft_certificate_expiry_timestamp_seconds gauge
pontoon_raft_certificate_expiry_timestamp_seconds{group="7"} 2e+09
# HELP pontoon_raft_commands_total Commands that this server has appended to the log as leader.
# TYPE pontoon_raft_commands_total counter
pontoon_raft_commands_total{group="7"} 1
# HELP pontoon_raft_healthy 1 if the server takes part in its cluster.
# TYPE pontoon_raft_healthy gauge
pontoon_raft_healthy{group="7"} 1
# HELP pontoon_raft_last_index The index of the log's last entry.
# TYPE pontoon_raft_last_index gauge
pontoon_raft_last_index{group="7"} 4
# HELP pontoon_raft_leader 1 if this server is the leader.
# TYPE pontoon_raft_leader gauge
pontoon_raft_leader{group="7"} 1
# HELP pontoon_raft_peer_entries_behind Entries that another server has not acknowledged to the leader yet.
# TYPE pontoon_raft_peer_entries_behind gauge
pontoon_raft_peer_entries_behind{group="7",peer="2"} 4
# HELP pontoon_raft_voters The number of voters in the cluster.
# TYPE pontoon_raft_voters gauge
pontoon_raft_voters{group="7"} 1
# HELP pontoon_raft_voters_replying The voters that reply to this leader, including itself.
# TYPE pontoon_raft_voters_replying gauge
pontoon_raft_voters_replying{group="7"} 1
`
	names := []string{"pontoon_raft_certificate_expiry_timestamp_seconds", "pontoon_raft_commands_total", "pontoon_raft_healthy", "pontoon_raft_last_index", "pontoon_raft_leader", "pontoon_raft_peer_entries_behind"}
	names = append(names, "pontoon_raft_voters", "pontoon_raft_voters_replying")
	if err := testutil.GatherAndCompare(registry, strings.NewReader(want), names...); err != nil {
		t.Error(err)
	}
	if problems, err := testutil.GatherAndLint(registry); err != nil || len(problems) > 0 {
		t.Error(problems, err)
	}
}
