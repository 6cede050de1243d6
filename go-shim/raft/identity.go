package raft

import (
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strings"

	"pontoon.dev/go-shim/internal/core"
)

// These errors report that a server has the wrong storage or a new one; test for them with
// errors.Is.
var (
	// ErrIdentity reports that a storage belongs to another server or another cluster. The error
	// message names the two servers or clusters. The data in the storage is not lost.
	//
	// The function [New] returns this error for a storage that another server wrote. A storage from
	// another cluster is detected later: the running node stops with this error once a majority of
	// the voters has reported a cluster ID that differs from its own. While its log's files have
	// vanished, it keeps running instead, so that its memory can be backed up.
	ErrIdentity = errors.New("raft: identity mismatch")
	// ErrNotAdmitted is reported by Health for a server that started with an empty storage, for
	// example after its disk was replaced. Such a server may have forgotten votes and entries, so it
	// does not count toward a majority until a leader has brought it up to date ("admitted" it).
	// That is a guard against an accident: replace a lost disk under a new ID, with Node.ReplaceServer.
	ErrNotAdmitted = errors.New("raft: this server is not admitted")
)

// Identity holds the random IDs of a server's storage and of its cluster. Servers compare them to
// detect a storage that was replaced or that belongs to another cluster. With ProfileLab there are
// no such IDs, and all fields are zero.
type Identity struct {
	// Storage is the storage's ID. It is chosen at random when the storage is first used.
	Storage uint64
	// Cluster is the cluster's ID, which the first leader chooses at random. It is 0 until the
	// members have stored it.
	Cluster uint64
	// Untrusted lists, in ascending order, the IDs of the servers that may have lost data, because
	// their storage is new or was reset to an older state. They do not count toward a majority until
	// a leader has brought them up to date. The list may include this server.
	Untrusted []uint64
}

// Identity returns the IDs of this server's storage and cluster. After the node has stopped, it
// returns the last values.
func (n *Node) Identity() Identity {
	n.mu.Lock()
	defer n.mu.Unlock()
	identity := &n.replica.identity
	return Identity{Storage: identity.Storage, Cluster: identity.Cluster, Untrusted: slices.Clone(identity.Untrusted)}
}

// updateIdentity takes the core's identity, logs what changed, and stops a server that its
// cluster rejects. The node has not stopped. One whose log has vanished keeps running, because its
// memory may hold the last copy of the data. It acknowledges no write, but can still vote, lead and
// serve reads in its own cluster.
func (r *replica) updateIdentity() {
	now, err := r.core.Identity()
	if err != nil {
		return // the lab profile has none
	}
	before := r.identity
	r.identity = now
	for conflict := range strings.SplitSeq(now.Conflicts, "\n") {
		if !strings.Contains(before.Conflicts, conflict) {
			r.logLater(slog.LevelError, "raft: rejected a server of another cluster", "reason", conflict)
		}
	}
	for _, server := range now.RolledBack {
		r.logLater(slog.LevelWarn, "raft: a follower lost entries that it had acknowledged: its storage was rolled back, or does not make writes durable", "server", server)
	}
	for _, server := range now.Untrusted {
		if !slices.Contains(before.Untrusted, server) {
			r.logLater(slog.LevelWarn, "raft: a server has a new or rolled-back storage and does not count until a leader admits it", "server", server)
		}
	}
	if now.IsRejected && r.disk.lost == nil {
		r.stop(fmt.Errorf("%w: check the members' addresses and storages, and keep this storage until you know which one has the right data", conflictError(&now)))
	}
}

func conflictError(identity *core.Identity) error {
	return fmt.Errorf("%w: %s", ErrIdentity, strings.ReplaceAll(identity.Conflicts, "\n", "; "))
}
