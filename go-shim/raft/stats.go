package raft

import (
	"time"

	"pontoon.dev/go-shim/internal/core"
)

// Counters count since the node was made.
type Counters struct {
	// Started counts the commands that this server appended as leader, including forwarded ones.
	Started uint64
	// Received counts requests taken by Handle.
	Received uint64
	// Undelivered counts own requests that the transport reported as lost, or
	// that brought back something that is no reply.
	Undelivered uint64
	// Batches counts batches of work, Saves those that storage had to write, and SaveTime
	// how long it wrote.
	Batches, Saves uint64
	SaveTime       time.Duration
	// Ticks counts timeouts that came due: elections and heartbeats.
	Ticks uint64
	// Snapshots counts the snapshot files that this node wrote, and SnapshotFailures the attempts
	// that failed.
	Snapshots, SnapshotFailures uint64
	// Overloaded counts the commands that were rejected with ErrOverloaded.
	Overloaded uint64
	// LeaderChanges counts the LeaderChanged events.
	LeaderChanges uint64
}

// Stats are figures about a node.
type Stats struct {
	State
	Counters
	// Proposals is the number of Propose calls that wait.
	Proposals int
	// Handling is the number of Handle calls that wait.
	Handling int
	// Saving is for how long storage has been at the present Save; 0 if it rests.
	Saving time.Duration
	// Peers are the other servers, as a leader knows them; empty elsewhere.
	Peers []Peer
	// CertificateExpiry is when this server's certificate expires. It is zero unless the
	// Transport is a CertificateChecker with a certificate.
	CertificateExpiry time.Time
	// Applying is how long the FSM has been busy with its current batch or snapshot; 0 if it is idle.
	Applying time.Duration
	// BacklogBytes is the size that Config.MaxBacklogBytes bounds.
	BacklogBytes uint64
}

// Peer is another server, as the leader knows it.
type Peer struct {
	ID uint64
	// MatchIndex is the last entry that the server is known to have stored.
	MatchIndex uint64
	// IsActive tells that it answered within the last election timeout.
	IsActive bool
	// NeedsSnapshot tells that it is so far behind that it receives a snapshot.
	NeedsSnapshot bool
}

// Stats returns the node's figures.
func (n *Node) Stats() Stats {
	expiry, _ := n.checkCertificate()
	n.mu.Lock()
	defer n.mu.Unlock()
	r := n.replica
	stats := Stats{
		State:             r.publicState(),
		Counters:          r.counters,
		Proposals:         r.proposals.calls.Len() + len(r.proposals.queue.calls) + r.forwarding.calls.Len(),
		Handling:          len(r.requests.waiting),
		Saving:            r.savingFor(),
		Applying:          r.applyingFor(),
		BacklogBytes:      r.proposals.bytes() + r.forwarding.calls.Bytes(),
		CertificateExpiry: expiry,
	}
	if stats.Role == Leader {
		peers, _ := r.core.Peers()
		for _, p := range peers {
			stats.Peers = append(stats.Peers, Peer{ID: p.ID, MatchIndex: p.Match, IsActive: p.Active, NeedsSnapshot: p.Mode == core.Snapshots})
		}
	}
	return stats
}
