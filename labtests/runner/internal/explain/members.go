package explain

import (
	"fmt"
	"slices"
	"strings"

	"pontoon.dev/go-shim/trace"
)

// membership is who belongs to a cluster, as one server knows it: trace's seats, by server.
type membership struct {
	index uint64 // of the entry that changed it, or of a snapshot
	seats map[int]uint64
}

// take notes a Member. The first one of an entry begins a new membership.
func (m *membership) take(e step) {
	if m.seats == nil || m.index != e.Index {
		*m = membership{e.Index, map[int]uint64{}}
	}
	m.seats[e.Peer] = e.Last
}

// with returns the servers that have one of these seats, in ascending order.
func (m *membership) with(seats uint64) []int {
	var all []int
	for id, has := range m.seats {
		if has&seats != 0 {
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
	who   string // what the servers are called
}

// quorum is that of the membership which a server knows, or all servers where members
// cannot change.
func (c *cluster) quorum(s *server) quorum {
	if !c.changes {
		if c.n == 0 {
			return quorum{}
		}
		all := make([]int, c.n)
		for id := range all {
			all[id] = id
		}
		return quorum{[][]int{all}, "servers"}
	}
	q := quorum{who: "voters"}
	for _, seat := range []uint64{trace.SeatVoter, trace.SeatOutgoing} {
		if list := s.members.with(seat); len(list) > 0 {
			q.lists = append(q.lists, list)
		}
	}
	return q
}

func (q quorum) known() bool { return len(q.lists) > 0 }

// agrees reports whether more than half of each list have something.
func (q quorum) agrees(has func(id int) bool) bool {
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
		who := q.who
		if len(q.lists) > 1 {
			who = []string{"new voters", "old ones"}[i]
		}
		parts = append(parts, fmt.Sprintf("%d of %d %s", len(list)/2+1, len(list), who))
	}
	return strings.Join(parts, " and ")
}

// unseen tells that nothing of a service's server has been recorded so far, so that it may
// have voted, and may have every entry.
func (c *cluster) unseen(id int) bool { return c.changes && c.server(id).made < 0 }

var sameMembers = check{
	Rule{
		ID: "same-members", Title: "Servers disagree about the membership", Section: "§6",
		Says:  "At any given index, all servers have the same membership.",
		Check: "Is the membership restored from both the snapshot and the log?",
	}, watchMembers,
}

func watchMembers(c *cluster, report report) watch {
	type seat struct {
		index uint64
		peer  int
	}
	first := map[seat]step{}
	// What a server begins with may be the membership of a later entry, if its host has
	// applied that before.
	starts := map[int]bool{}
	return func(e step) {
		s := c.server(e.Server)
		if begins(e.Kind) || inside(e.Kind) && e.Kind != trace.Member && !s.restored(e) {
			starts[s.id] = begins(e.Kind)
		}
		if e.Kind != trace.Member || !s.up || starts[s.id] {
			return
		}
		before, known := first[seat{e.Index, e.Peer}]
		switch {
		case !known:
			first[seat{e.Index, e.Peer}] = e
		case before.Last != e.Last:
			report(e, []int{e.Server, before.Server}, []int{before.at},
				"At index %d, server %d is %s according to server %d (%s), but %s according to server %d.",
				e.Index, e.Peer, seatWords(before.Last), before.Server, c.when(before.at), seatWords(e.Last), e.Server)
		}
	}
}

// seatWords names a sum of seats.
func seatWords(seats uint64) string {
	var words []string
	for i, word := range []string{"a voter", "an outgoing voter", "a learner", "a learner when the change ends", "removed"} {
		if seats&(1<<i) != 0 {
			words = append(words, word)
		}
	}
	if len(words) == 0 {
		return "not a member"
	}
	return strings.Join(words, " and ")
}
