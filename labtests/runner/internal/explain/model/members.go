package model

import (
	"fmt"
	"slices"
	"strings"

	"pontoon.dev/go-shim/trace"
)

// membership is who belongs to a cluster, as one server knows it: trace's seats, by server.
type membership struct {
	index uint64 // of the entry that changed it, or of a snapshot
	flags map[int]uint64
}

// update notes a Member. The first one of an entry begins a new membership.
func (m *membership) update(e Step) {
	if m.flags == nil || m.index != e.Index {
		*m = membership{e.Index, map[int]uint64{}}
	}
	m.flags[e.Peer] = e.Last
}

// with returns the servers that have one of these seats, in ascending order.
func (m *membership) with(flags uint64) []int {
	var all []int
	for id, has := range m.flags {
		if has&flags != 0 {
			all = append(all, id)
		}
	}
	slices.Sort(all)
	return all
}

// quorum is who elects and commits: more than half of each of these lists of servers.
// There are two while several voters change (§6). None is one that is not known.
type quorum struct {
	lists [][]int
	noun  string // what the servers are called
}

// Quorum is that of the membership which a server knows, or all servers where members
// cannot change.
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

// Agrees reports whether more than half of each list have something.
func (q quorum) Agrees(has func(id int) bool) bool {
	return !slices.ContainsFunc(q.lists, func(list []int) bool {
		count := 0
		for _, id := range list {
			if has(id) {
				count++
			}
		}
		return count <= len(list)/2
	})
}

// String says how many it takes: "2 of 3 servers".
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

// Unrecorded tells that nothing of a service's server has been recorded so far, so that it may
// have voted, and may have every entry.
func (c *Cluster) Unrecorded(id int) bool { return c.Dynamic && c.Server(id).StartedAt < 0 }
