package raft

import "slices"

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
