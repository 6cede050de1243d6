// Package nodetypes has the types and errors that package raft shares with Pontoon's other packages, and that are
// not public API.
package nodetypes

import "errors"

// ErrRemovedID is part of the error with which a leader rejects the ID of a removed server.
var ErrRemovedID = errors.New("was removed, and its ID cannot be used again")

// ErrWasRemoved is part of the health of a server that has applied its own removal.
var ErrWasRemoved = errors.New("was removed from the cluster")

// StorageInfo describes the storage of a stopped server.
type StorageInfo struct {
	// IsEmpty is true if the server was not bootstrapped and no leader has contacted it.
	IsEmpty bool
	// ID and Cluster are 0, and Address is "", if they are unknown.
	ID, Cluster uint64
	Address     string
	// AwaitsAddress is true if the latest membership change is this server's own recovery, without an address.
	AwaitsAddress bool
	// IsNewCluster is true from a recovery or a restore until the server has voted for itself.
	IsNewCluster        bool
	LastIndex, LastTerm uint64
	// IsOnlyVoter is true if the server needs no other after its last entry, which may be uncommitted.
	IsOnlyVoter bool
	// IsVoter is true if the server has a vote after that entry.
	IsVoter bool
}

// HeadedCommand is a command whose first bytes are chosen when its position in the log is fixed.
type HeadedCommand struct {
	// Term is the term in which the server must lead.
	Term uint64
	// Head returns the bytes before the body, or an error that rejects the command. It is called at most once, after
	// any wait for room, and in the order of the log. The node is locked meanwhile, so Head must not call it.
	Head func() ([]byte, error)
	// AppendBody appends the rest of the command, about BodyBytes long. It is called after Head, in the same way.
	AppendBody func(to []byte) []byte
	BodyBytes  int
}

// NodeHolder is an rsm.Log of this module that leaves Propose to a *raft.Node.
type NodeHolder interface {
	// HeldNode returns the *raft.Node. Package raft imports this one, so the type cannot be named here.
	HeldNode() any
}
