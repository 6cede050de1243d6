package raft

import (
	"math"
	"slices"
	"time"

	"pontoon.dev/go-shim/internal/core"
	"pontoon.dev/go-shim/internal/histogram"
)

// Counters holds a node's running totals since it was created. It is part of Stats.
type Counters struct {
	// The Started field counts the commands that this server appended as leader, including the ones
	// that other servers forwarded to it.
	Started uint64
	// The Received field counts the requests from other servers that Node.Handle accepted.
	Received uint64
	// Undelivered counts this server's requests that the transport reported as lost, or that got an
	// invalid reply.
	Undelivered uint64
	// The node writes state changes in batches, each with the messages that wait for it. The Batches field counts all
	// batches, and the Saves field counts the calls of Storage.Save, of which a leader's long batch
	// needs several. SaveTime is the total time spent in those calls.
	Batches, Saves uint64
	SaveTime       time.Duration
	// Ticks counts the election and heartbeat timers that expired.
	Ticks uint64
	// Snapshots counts the snapshot files that this node wrote, and SnapshotFailures the attempts
	// that failed.
	Snapshots, SnapshotFailures uint64
	// Overloaded counts how often a command found the backlog or the log at its limit. Such a command may
	// have waited and then succeeded. Rejected and Waited tell the two apart.
	Overloaded uint64
	// LeaderChanges counts the LeaderChanged events.
	LeaderChanges uint64
	// Rejected counts the commands for which a call on this server returned ErrOverloaded.
	Rejected uint64
	// Waited counts how often a command had to wait before it could enter the log, either for earlier commands
	// to be saved and sent, or because the log was at its limit. The first is normal in a burst.
	Waited uint64
	// SlowDiskHandovers counts the leadership transfers that this server has begun because its disk was much slower than
	// those of a majority.
	SlowDiskHandovers uint64
}

// Stats are a node's metrics.
type Stats struct {
	State
	Counters
	// Proposals is the number of Propose calls whose command is accepted and not yet applied.
	Proposals int
	// Handling is the number of Node.Handle calls in progress, that is, requests from other servers
	// that are waiting for their reply.
	Handling int
	// Saving is how long the current Storage.Save has been running; 0 if storage is idle.
	Saving time.Duration
	// Peers is the leader's view of the other servers. It is empty unless this server is the
	// leader.
	Peers []Peer
	// CertificateExpiry is when this server's certificate expires. It is zero unless the
	// Transport is a CertificateChecker with a certificate.
	CertificateExpiry time.Time
	// Applying is how long the FSM has been busy with its current batch or snapshot; 0 if it is idle.
	Applying time.Duration
	// BacklogBytes is the size of the commands that this server has accepted, as leader or for
	// forwarding, and not yet applied. Config.MaxBacklogBytes limits it.
	BacklogBytes uint64
	// SnapshotTriggerBytes is the size of the log, as in State.StateBytes, at which the node takes its next
	// snapshot. It is 0 without a Config.SnapshotDir.
	SnapshotTriggerBytes uint64
	// DiskFreeBytes is the free space of the server's volume, and DiskNeededBytes is how much should be free for
	// the log and the next snapshot. If those are on two volumes, both fields describe the one that has less to spare.
	// They are measured at least once per election timeout, and are both 0 if the node cannot measure a volume.
	DiskFreeBytes, DiskNeededBytes uint64
	// Voters is the number of voters in this server's latest membership. ReplyingVoters is how many of them count
	// toward a majority now: the leader itself, and each that has replied within the last election timeout and is not
	// waiting to be admitted. It is 0 unless this server is the leader. If those voters are healthy, the cluster
	// keeps serving when ReplyingVoters - (Voters/2 + 1) more fail. One whose log files were deleted still replies.
	Voters, ReplyingVoters int
	// SaveBuckets is a cumulative histogram of the calls that Saves counts. Element i is the number of them that took
	// at most 125 µs << i, so the last limit is 8.192 s. The durations are the ones that SaveTime adds up.
	SaveBuckets [17]uint64
	// ReadDurations describes the successful calls of Read, and ProposeDurations those of Propose and ProposeAll,
	// including the calls that package rsm makes.
	ReadDurations, ProposeDurations Durations
}

// Durations is a histogram of the calls of one kind.
type Durations struct {
	Count uint64
	// Total is the sum of the durations. It stays at its maximum of 292 years, which 1,000 waiting callers reach in 107 days.
	Total time.Duration
	// Buckets is cumulative, and has the same limits as Stats.SaveBuckets.
	Buckets [17]uint64
	// TotalSeconds is the same sum without that limit.
	TotalSeconds float64
}

// callTimer measures the calls of one kind, without the node's lock.
type callTimer struct {
	origin    time.Time
	durations histogram.Recorder
}

// begin reads only the monotonic clock, which takes half the time of time.Now.
func (c *callTimer) begin() time.Duration { return time.Since(c.origin) }

func (c *callTimer) end(began time.Duration) { c.durations.Add(time.Since(c.origin) - began) }

func (c *callTimer) read() (d Durations) {
	var nanoseconds float64
	d.Count, nanoseconds, d.Buckets = c.durations.Read()
	d.Total, d.TotalSeconds = math.MaxInt64, nanoseconds/float64(time.Second)
	if nanoseconds < math.MaxInt64 {
		d.Total = time.Duration(nanoseconds)
	}
	return d
}

// Peer is the leader's view of another server: its replication progress and whether it replies.
type Peer struct {
	ID uint64
	// MatchIndex is the last entry that the server is known to have stored.
	MatchIndex uint64
	// IsActive is true if the server replied within the last election timeout.
	IsActive bool
	// NeedsSnapshot is true if the server is so far behind that the leader is sending it a
	// snapshot.
	NeedsSnapshot bool
	// Silence is the time since the server's last reply, or since this server began to expect one.
	Silence time.Duration
}

// Stats returns the node's metrics.
func (n *Node) Stats() Stats { return n.stats((*replica).reportedState) }

// stats takes the function that supplies the field State.
func (n *Node) stats(stateOf func(*replica) State) Stats {
	expiry, _ := n.checkCertificate()
	n.mu.Lock()
	defer n.mu.Unlock()
	r := n.replica
	stats := Stats{
		State:             stateOf(r),
		Counters:          r.counters,
		Proposals:         r.proposals.gate.Commands() + r.proposals.calls.Len() + len(r.proposals.queue.calls) + r.forwarding.calls.Len(),
		Handling:          len(r.requests.waiting),
		Saving:            r.savingFor(),
		Applying:          r.applyingFor(),
		BacklogBytes:      r.proposals.bytes() + r.forwarding.calls.Bytes(),
		CertificateExpiry: expiry,
		ReadDurations:     n.readTimer.read(),
		ProposeDurations:  n.proposeTimer.read(),
	}
	_, _, stats.SaveBuckets = r.saveDurations.Read()
	if n.files != nil {
		stats.SnapshotTriggerBytes = r.space.plan.SnapshotAt
	}
	if volume := r.space.plan.Tightest; volume.Total > 0 {
		stats.DiskFreeBytes, stats.DiskNeededBytes = volume.Free, r.space.plan.Needed
	}
	if stats.Role == Leader {
		peers, _ := r.core.Peers()
		now := time.Since(r.timer.started)
		for _, p := range peers {
			stats.Peers = append(stats.Peers, Peer{ID: p.ID, MatchIndex: p.Match, IsActive: p.Active, NeedsSnapshot: p.Mode == core.Snapshots, Silence: r.links.silence(p.ID, now)})
		}
	}
	stats.Voters, stats.ReplyingVoters = r.countVoters(stats.Peers)
	return stats
}

// countVoters returns Stats.Voters and Stats.ReplyingVoters.
func (r *replica) countVoters(peers []Peer) (voters, replying int) {
	replies := func(id uint64) bool {
		if id == r.state.ID {
			return r.state.Role == core.Leader && r.err == nil
		}
		isActive := slices.ContainsFunc(peers, func(p Peer) bool { return p.ID == id && p.IsActive })
		return isActive && !slices.Contains(r.identity.Untrusted, id)
	}
	for _, m := range r.events.members {
		if m.Learner {
			continue
		}
		voters++
		if replies(m.ID) {
			replying++
		}
	}
	return voters, replying
}
