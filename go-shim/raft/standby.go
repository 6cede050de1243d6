package raft

import (
	"slices"

	"pontoon.dev/go-shim/internal/goexit"
	"pontoon.dev/go-shim/internal/standby"
)

func init() {
	standby.Of = func(peer any) func(id uint64) bool {
		if n := nodeIn(peer); n != nil {
			return n.needsConnectionTo
		}
		return nil
	}
	goexit.StopNode = func(peer any) {
		if n := nodeIn(peer); n != nil {
			n.stop(errGoexit)
		}
	}
}

// nodeIn returns the node that a transport's peer is or embeds, or nil.
func nodeIn(peer any) *Node {
	defer func() { _ = recover() }() // an embedded pointer on the way to the node may still be nil
	if wrapper, ok := peer.(interface{ embeddedNode() *Node }); ok {
		return wrapper.embeddedNode()
	}
	return nil
}

func (n *Node) embeddedNode() *Node { return n }

// needsConnectionTo reports whether this server or the other could become the leader. A stopped node does
// not know, because a wrapper may have replaced it.
func (n *Node) needsConnectionTo(id uint64) bool {
	if n.isStopped() {
		return true
	}
	voters := n.replica.events.voters.Load()
	return voters != nil && (voters.hasSelf || slices.Contains(voters.ids, id))
}

// voterSet is an immutable list of the voters.
type voterSet struct {
	ids     []uint64
	hasSelf bool
}

func votersAmong(members []Member, self uint64) *voterSet {
	var ids []uint64
	for _, m := range members {
		if !m.Learner {
			ids = append(ids, m.ID)
		}
	}
	return &voterSet{ids, slices.Contains(ids, self)}
}
