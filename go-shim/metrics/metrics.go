// Package metrics exports the metrics of a raft.Node to Prometheus.
//
//	registry.MustRegister(metrics.New(node, nil))
//	http.Handle("/metrics", promhttp.HandlerFor(registry, promhttp.HandlerOpts{}))
//
// The package keeps no counters of its own. It reads Node.Stats and Node.Health at each scrape.
package metrics

import (
	"errors"
	"fmt"

	"github.com/prometheus/client_golang/prometheus"
	"pontoon.dev/go-shim/internal/histogram"
	"pontoon.dev/go-shim/internal/transporterr"
	"pontoon.dev/go-shim/raft"
)

// metric is a figure of a node.
type metric struct {
	name, help string
	kind       prometheus.ValueType
	of         func(s *raft.Stats) float64
}

// truth is 1 or 0.
func truth(b bool) float64 {
	if b {
		return 1
	}
	return 0
}

const (
	gauge   = prometheus.GaugeValue
	counter = prometheus.CounterValue
)

var metrics = []metric{
	{"term", "The current term.", gauge, func(s *raft.Stats) float64 { return float64(s.Term) }},
	{"leader", "1 if this server is the leader.", gauge, func(s *raft.Stats) float64 { return truth(s.Role == raft.Leader) }},
	{"voters", "The number of voters in the cluster.", gauge, func(s *raft.Stats) float64 { return float64(s.Voters) }},
	{"commit_index", "The highest index known to be committed.", gauge, func(s *raft.Stats) float64 { return float64(s.CommitIndex) }},
	{"applied_index", "The highest index that the state machine has applied.", gauge, func(s *raft.Stats) float64 { return float64(s.AppliedIndex) }},
	{"last_index", "The index of the log's last entry.", gauge, func(s *raft.Stats) float64 { return float64(s.LastIndex) }},
	{"snapshot_index", "The last index that the snapshot replaces.", gauge, func(s *raft.Stats) float64 { return float64(s.SnapshotIndex) }},
	{"log_bytes", "The size of the log after the snapshot.", gauge, func(s *raft.Stats) float64 { return float64(s.StateBytes) }},
	{"snapshot_trigger_bytes", "The size of the log at which a snapshot is due; 0 if the service decides that.", gauge,
		func(s *raft.Stats) float64 { return float64(s.SnapshotTriggerBytes) }},
	{"proposals_waiting", "Commands that were proposed here and are not applied yet.", gauge, func(s *raft.Stats) float64 { return float64(s.Proposals) }},
	{"saving_seconds", "Duration of the storage write in progress; 0 if storage is idle.", gauge, func(s *raft.Stats) float64 { return s.Saving.Seconds() }},
	{"applying_seconds", "How long the state machine has been busy with its current batch; 0 if it is idle.", gauge, func(s *raft.Stats) float64 { return s.Applying.Seconds() }},
	{"backlog_bytes", "Size of the commands that this server accepted, as leader or for forwarding, and has not applied yet.", gauge,
		func(s *raft.Stats) float64 { return float64(s.BacklogBytes) }},
	{"overloaded_total", "Commands that were rejected because the backlog was full, or because their time ran out before they could enter the log.", counter,
		func(s *raft.Stats) float64 { return float64(s.Rejected) }},
	{"commands_waited_total", "Times that a command had to wait before it could enter the log. Waiting is normal in a burst.", counter,
		func(s *raft.Stats) float64 { return float64(s.Waited) }},
	{"leader_changes_total", "Times that this server learned of a new leader or lost its leader.", counter, func(s *raft.Stats) float64 { return float64(s.LeaderChanges) }},
	{"slow_disk_handovers_total", "Times that this server began to transfer its leadership because its disk was slow.", counter,
		func(s *raft.Stats) float64 { return float64(s.SlowDiskHandovers) }},
	{"commands_total", "Commands that this server has appended to the log as leader.", counter, func(s *raft.Stats) float64 { return float64(s.Started) }},
	{"requests_received_total", "Requests from other servers.", counter, func(s *raft.Stats) float64 { return float64(s.Received) }},
	{"requests_lost_total", "Requests to other servers that got no reply.", counter, func(s *raft.Stats) float64 { return float64(s.Undelivered) }},
	{"saves_total", "Writes to storage.", counter, func(s *raft.Stats) float64 { return float64(s.Saves) }},
	{"save_seconds_total", "Time spent writing to storage.", counter, func(s *raft.Stats) float64 { return s.SaveTime.Seconds() }},
	{"snapshots_total", "Snapshot files that this server has written.", counter, func(s *raft.Stats) float64 { return float64(s.Snapshots) }},
	{"snapshot_failures_total", "Snapshots that could not be written.", counter, func(s *raft.Stats) float64 { return float64(s.SnapshotFailures) }},
	{"timeouts_total", "Heartbeats and election timeouts that came due.", counter, func(s *raft.Stats) float64 { return float64(s.Ticks) }},
}

// CanServe reports whether a node can serve clients. Pass it the result of Node.Health. It returns
// true if that result is nil or contains nothing worse than a warning. The warnings are
// ErrCertificate, ErrSnapshotFailed, ErrForeignCluster and ErrMembersDiffer.
//
// Use CanServe for a load balancer's health check. The metric pontoon_raft_healthy reports the same
// value.
func CanServe(health error) bool {
	for _, fault := range faults {
		if errors.Is(health, fault) {
			return false
		}
	}
	for _, warning := range warnings {
		if errors.Is(health, warning) {
			return true
		}
	}
	return health == nil
}

// faults are the results of Node.Health that outweigh a warning.
var faults = []error{
	raft.ErrDiskHangs, raft.ErrApplyStalled, raft.ErrNoLeader, raft.ErrIdentity, raft.ErrNotAdmitted, raft.ErrBehind,
	raft.ErrNotCommitting, raft.ErrOverloaded, raft.ErrStorage, transporterr.ErrListenerEnded,
}

// warnings are the results of Node.Health with which a server still serves, by their label.
var warnings = map[string]error{"certificate": raft.ErrCertificate, "snapshot": raft.ErrSnapshotFailed, "foreign_cluster": raft.ErrForeignCluster, "members": raft.ErrMembersDiffer}

// collector is a node for Prometheus.
type collector struct {
	node                    *raft.Node
	health                  func() error
	descriptions            []*prometheus.Desc
	healthy, behind, active *prometheus.Desc
	diskFree, diskNeeded    *prometheus.Desc
	expiry, warning         *prometheus.Desc
	replying                *prometheus.Desc

	saveDuration, readDuration, proposeDuration *prometheus.Desc
}

// New returns a Prometheus collector for a node's metrics, whose names begin with pontoon_raft_.
// While the node is the leader, they include the number of voters that reply, and two metrics for each
// other server: how many entries it lacks, and whether it replies.
//
// The given Prometheus labels are added to every metric. Use them to distinguish several nodes in
// one process, or pass nil if there is only one node.
func New(node *raft.Node, labels prometheus.Labels) prometheus.Collector {
	return NewWithHealth(node, node.Health, labels)
}

// NewWithHealth is like New, but calls health instead of Node.Health. For a cluster.Server, pass its
// Node and its method Health, which also covers the server's membership.
func NewWithHealth(node *raft.Node, health func() error, labels prometheus.Labels) prometheus.Collector {
	describe := func(name, help string, variable ...string) *prometheus.Desc {
		return prometheus.NewDesc("pontoon_raft_"+name, help, variable, labels)
	}
	c := &collector{
		node:    node,
		health:  health,
		healthy: describe("healthy", "1 if the server takes part in its cluster."),
		warning: describe("warning", "1 if the server needs attention for this reason, which does not stop it from serving.", "reason"),
		expiry:  describe("certificate_expiry_timestamp_seconds", "When this server's certificate expires, in Unix time."),
		behind:  describe("peer_entries_behind", "Entries that another server has not acknowledged to the leader yet.", "peer"),
		active:  describe("peer_active", "1 if another server replies to the leader.", "peer"),

		replying:   describe("voters_replying", "The voters that reply to this leader, including itself."),
		diskFree:   describe("disk_free_bytes", "The free space of the log's volume or the snapshots', whichever has less to spare."),
		diskNeeded: describe("disk_needed_bytes", "The free space that this volume should have for the log and the next snapshot."),

		saveDuration:    describe("save_duration_seconds", "Durations of the writes to storage that have ended."),
		readDuration:    describe("read_duration_seconds", "Durations of the successful linearizable reads."),
		proposeDuration: describe("propose_duration_seconds", "Durations of the successful proposals, until they were applied."),
	}
	for _, m := range metrics {
		c.descriptions = append(c.descriptions, describe(m.name, m.help))
	}
	return c
}

// Describe implements prometheus.Collector.
func (c *collector) Describe(to chan<- *prometheus.Desc) {
	for _, description := range append(c.descriptions, c.healthy, c.warning, c.expiry, c.behind, c.active, c.diskFree, c.diskNeeded, c.replying,
		c.saveDuration, c.readDuration, c.proposeDuration) {
		to <- description
	}
}

// Collect implements prometheus.Collector.
func (c *collector) Collect(to chan<- prometheus.Metric) {
	stats := raft.Internals(c.node).Stats()
	for i, m := range metrics {
		to <- prometheus.MustNewConstMetric(c.descriptions[i], m.kind, m.of(&stats))
	}
	to <- histogramOf(c.saveDuration, raft.Durations{Count: stats.Saves, TotalSeconds: stats.SaveTime.Seconds(), Buckets: stats.SaveBuckets})
	to <- histogramOf(c.readDuration, stats.ReadDurations)
	to <- histogramOf(c.proposeDuration, stats.ProposeDurations)
	health := c.health()
	to <- prometheus.MustNewConstMetric(c.healthy, gauge, truth(CanServe(health)))
	for reason, warning := range warnings {
		to <- prometheus.MustNewConstMetric(c.warning, gauge, truth(errors.Is(health, warning)), reason)
	}
	if !stats.CertificateExpiry.IsZero() {
		to <- prometheus.MustNewConstMetric(c.expiry, gauge, float64(stats.CertificateExpiry.Unix()))
	}
	if stats.DiskNeededBytes > 0 {
		to <- prometheus.MustNewConstMetric(c.diskFree, gauge, float64(stats.DiskFreeBytes))
		to <- prometheus.MustNewConstMetric(c.diskNeeded, gauge, float64(stats.DiskNeededBytes))
	}
	if stats.Role == raft.Leader {
		to <- prometheus.MustNewConstMetric(c.replying, gauge, float64(stats.ReplyingVoters))
	}
	for _, peer := range stats.Peers {
		id := fmt.Sprint(peer.ID)
		to <- prometheus.MustNewConstMetric(c.behind, gauge, float64(stats.LastIndex-min(peer.MatchIndex, stats.LastIndex)), id)
		to <- prometheus.MustNewConstMetric(c.active, gauge, truth(peer.IsActive), id)
	}
}

func histogramOf(description *prometheus.Desc, durations raft.Durations) prometheus.Metric {
	buckets := map[float64]uint64{}
	for i, count := range durations.Buckets {
		buckets[histogram.Limit(i).Seconds()] = count
	}
	return prometheus.MustNewConstHistogram(description, durations.Count, durations.TotalSeconds, buckets)
}
