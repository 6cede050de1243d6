package model

import (
	"iter"
	"maps"
	"slices"

	"pontoon.dev/go-shim/trace"
	"pontoon.dev/labrun/internal/explain/decode"
)

// MajorityAcked returns the highest index that a majority has acknowledged to a leader.
func (c *Cluster) MajorityAcked(r *Leadership) uint64 {
	others, acked := c.Majority()-1, slices.Sorted(maps.Values(r.Acked))
	if others <= 0 {
		return decode.Implausible
	} else if len(acked) < others {
		return 0
	}
	return acked[len(acked)-others]
}

// AckedBy returns the followers that have acknowledged an index to a leader, in order.
func (c *Cluster) AckedBy(r *Leadership, index uint64) []int {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(r.Acked)), func(id int) bool { return r.Acked[id] < index })
}

// CommittedEntry is an entry's term, with the leader and the event that committed it.
type CommittedEntry struct {
	Term, LeaderTerm uint64
	Server, Pos      int
}

// recordCommit records the commits of a self-reporting leader. It runs after the rules.
func (c *Cluster) recordCommit(s *Server, e Step) {
	if c.Dynamic && e.Index <= s.Log.Last() {
		// A follower may learn of a commit that its leader never records, and pass it on as the next leader.
		c.HighestCommitted = max(c.HighestCommitted, e.Index)
	}
	if e.Role != trace.Leader || e.Index > s.Log.Last() || e.Index-min(e.Index, e.Last) > MaxEntries {
		return
	}
	for index := range c.Entries(e.Last+1, e.Index) {
		if _, done := c.Committed[index]; !done {
			c.Committed[index] = CommittedEntry{s.Log.Term(index), s.Term, s.ID, e.Pos}
			at, _ := slices.BinarySearch(c.committedIndexes, index)
			c.committedIndexes = slices.Insert(c.committedIndexes, at, index)
		}
	}
	c.HighestCommitted = max(c.HighestCommitted, e.Index)
}

// CommittedAfter returns the keys of Committed above an index, in order.
func (c *Cluster) CommittedAfter(index uint64) []uint64 {
	at, _ := slices.BinarySearch(c.committedIndexes, index+1)
	return c.committedIndexes[at:]
}

// spareEntries is how many entries inside batches are examined, in addition to one for each event.
const spareEntries = 1 << 20

// Entries yields the indexes of a batch of entries. One event can stand for MaxEntries of them, so the work is
// limited: once that limit is reached, it yields only the first and the last index.
func (c *Cluster) Entries(first, last uint64) iter.Seq[uint64] {
	return func(yield func(uint64) bool) {
		for index := first; index <= last; index++ {
			if first < index && index < last {
				if c.innerEntries++; c.innerEntries > spareEntries+len(c.Events) {
					index = last
				}
			}
			if !yield(index) {
				return
			}
		}
	}
}
