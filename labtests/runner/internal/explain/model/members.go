package model

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"pontoon.dev/go-shim/trace"
)

// membership is one server's view of the members: the membership flags of each server.
type membership struct {
	index uint64 // of the entry that changed it, or of a snapshot
	flags map[int]uint64
}

// update applies a Member event. The first one for an index begins a new membership.
func (m *membership) update(e Step) {
	if m.flags == nil || m.index != e.Index {
		*m = membership{e.Index, map[int]uint64{}}
	}
	m.flags[e.Peer] = e.Last
}

// with returns the servers that have any of the flags, in ascending order.
func (m *membership) with(flags uint64) []int {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(m.flags)), func(id int) bool { return m.flags[id]&flags == 0 })
}

// quorum requires a majority of each list. A joint configuration has two lists (§6), and an unknown one has
// none.
type quorum struct {
	lists [][]int
	noun  string // what the servers are called
}

// Quorum returns the quorum of the membership that s knows, or of all servers if that is fixed.
func (c *Cluster) Quorum(s *Server) quorum {
	if !c.Dynamic {
		if c.Size == 0 {
			return quorum{}
		}
		all := make([]int, c.Size)
		for id := range all {
			all[id] = id
		}
		return quorum{[][]int{all}, "servers"}
	}
	q := quorum{noun: "voters"}
	for _, seat := range []uint64{trace.SeatVoter, trace.SeatOutgoing} {
		if list := s.members.with(seat); len(list) > 0 {
			q.lists = append(q.lists, list)
		}
	}
	return q
}

func (q quorum) Known() bool { return len(q.lists) > 0 }

// Agrees reports whether has is true for a majority of each list.
func (q quorum) Agrees(has func(id int) bool) bool {
	return !slices.ContainsFunc(q.lists, func(list []int) bool {
		return len(slices.DeleteFunc(slices.Clone(list), has)) >= len(list)-len(list)/2
	})
}

// String returns the required number: "2 of 3 servers".
func (q quorum) String() string {
	var parts []string
	for i, list := range q.lists {
		who := q.noun
		if len(q.lists) > 1 {
			who = []string{"new voters", "old ones"}[i]
		}
		parts = append(parts, fmt.Sprintf("%d of %d %s", len(list)/2+1, len(list), who))
	}
	return strings.Join(parts, " and ")
}

// Unrecorded reports whether a service's server has no events yet. It may then have voted, and may have every
// entry.
func (c *Cluster) Unrecorded(id int) bool { return c.Dynamic && c.Server(id).StartedAt < 0 }
