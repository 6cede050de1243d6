package raft

import (
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strings"

	"pontoon.dev/go-shim/internal/core"
)

// Errors about a server's identity, for errors.Is.
var (
	// ErrIdentity: a storage belongs to another server or cluster. The text names both sides.
	// New returns it for another server's storage. A node stops with it when a majority of
	// its voters belongs to another cluster. Nothing in the storage is lost.
	ErrIdentity = errors.New("raft: identity mismatch")
	// ErrNotAdmitted: Health returns it for a server that has a new storage, until a leader
	// has brought it up to date. Until then the server does not count in a majority.
	ErrNotAdmitted = errors.New("raft: this server has a new storage and waits for a leader to admit it")
)

// Identity identifies a server's storage and the cluster that the storage belongs to. It is zero
// with ProfileLab.
type Identity struct {
	// Storage is the storage's ID. It is chosen at random when the storage is first used.
	Storage uint64
	// Cluster is the cluster's ID, which the first leader chooses at random. It is 0 until the
	// members have stored it.
	Cluster uint64
	// Untrusted are the servers that have a new or rolled-back storage and do not count in a
	// majority yet, in ascending order. This server may be one of them.
	Untrusted []uint64
}

// Identity returns the server's identity. After the node has stopped it is the last one.
func (n *Node) Identity() Identity {
	n.mu.Lock()
	defer n.mu.Unlock()
	identity := &n.replica.identity
	return Identity{Storage: identity.Storage, Cluster: identity.Cluster, Untrusted: slices.Clone(identity.Untrusted)}
}

// updateIdentity takes the core's identity, logs what changed, and stops a server that its
// cluster rejects. The node has not stopped.
func (r *replica) updateIdentity() {
	now, err := r.core.Identity()
	if err != nil {
		return // the lab profile has none
	}
	before := r.identity
	r.identity = now
	for _, conflict := range strings.Split(now.Conflicts, "\n") {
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
	if now.IsRejected {
		r.stop(fmt.Errorf("%w: check the members' addresses and storages, and keep this storage until you know which one has the right data", conflictError(&now)))
	}
}

func conflictError(identity *core.Identity) error {
	return fmt.Errorf("%w: %s", ErrIdentity, strings.ReplaceAll(identity.Conflicts, "\n", "; "))
}
