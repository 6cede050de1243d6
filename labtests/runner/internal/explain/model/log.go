package model

import "slices"

// Log is a log as far as it is known. A term of 0 is unknown. Copies share their entries and do not affect each other,
// so keeping the log of every leader takes no time and no memory.
type Log struct {
	Base, baseTerm uint64 // the last entry of the snapshot
	last           uint64 // the last index, unless Base is higher
	top            *span  // the span of the last entry
}

// span is a series of entries of one term, which ends where the next span begins. It is immutable.
type span struct {
	first, term uint64
	depth       int
	previous    *span
	jump        *span // an earlier span, chosen so that a search takes logarithmic time (skew-binary jump pointers)
}

func newSpan(previous *span, first, term uint64) *span {
	s := &span{first: first, term: term, previous: previous, jump: previous}
	if previous == nil {
		return s
	}
	s.depth = previous.depth + 1
	if j := previous.jump; j != nil && j.jump != nil && previous.depth-j.depth == j.depth-j.jump.depth {
		s.jump = j.jump
	}
	return s
}

// find returns the last span that begins at or before an index, or nil.
func (s *span) find(index uint64) *span {
	for s != nil && s.first > index {
		if s.jump != nil && s.jump.first > index {
			s = s.jump
		} else {
			s = s.previous
		}
	}
	return s
}

func (j *Log) Last() uint64 { return max(j.Base, j.last) }

// Term returns the term of the entry at index; 0 if there is none, or it is
// not known.
func (j *Log) Term(index uint64) uint64 {
	switch {
	case index == j.Base:
		return j.baseTerm
	case index > j.Base && index <= j.Last():
		return j.top.find(index).term
	}
	return 0
}

func (j *Log) LastTerm() uint64 { return j.Term(j.Last()) }

// Shares reports whether j and an earlier copy of it are known to have the same entries up to an index.
func (j *Log) Shares(earlier *Log, index uint64) bool {
	inBoth := index <= min(j.Last(), earlier.Last()) && earlier.Base <= j.Base
	return inBoth && j.top.find(index) == earlier.top.find(index)
}

// extend appends entries of a term until the log reaches an index.
func (j *Log) extend(last, term uint64) {
	if last <= j.Last() {
		return
	}
	if j.top == nil || j.top.term != term {
		j.top = newSpan(j.top, j.Last()+1, term)
	}
	j.last = last
}

// put stores the entries from first to last, all of one term, and removes any after them. A gap before them is filled
// with unknown entries.
func (j *Log) put(first, last, term uint64) {
	if first <= j.Base || last < first || last-first > MaxEntries {
		return
	}
	j.truncate(first)
	if first-j.Last() > MaxEntries {
		return
	}
	j.extend(first-1, 0)
	j.extend(last, term)
}

// MaxEntries is the most entries that a plausible event adds.
const MaxEntries = 1 << 17

// truncate drops the entries from index on.
func (j *Log) truncate(index uint64) {
	j.last = min(max(index, j.Base+1)-1, j.Last())
	j.top = j.top.find(j.last)
}

// compact replaces the entries up to index with a snapshot.
func (j *Log) compact(index, term uint64) {
	if index > j.Base {
		j.Base, j.baseTerm = index, term
	}
}

// copyFrom copies the entries of other with indexes from from to last.
func (j *Log) copyFrom(other *Log, from, last uint64) {
	j.compact(other.Base, other.baseTerm)
	j.truncate(from)
	var spans []*span
	end := min(last, other.Last())
	for index := end; index > j.Last(); index = spans[len(spans)-1].first - 1 {
		spans = append(spans, other.top.find(index))
	}
	for i, s := range slices.Backward(spans) {
		if i == 0 {
			j.extend(end, s.term)
		} else {
			j.extend(spans[i-1].first-1, s.term)
		}
	}
}

// forget marks the entries from index on as unknown.
func (j *Log) forget(index uint64) {
	last := j.Last()
	j.truncate(index)
	j.extend(last, 0)
}
