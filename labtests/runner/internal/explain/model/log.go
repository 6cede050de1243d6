package model

// entry is a log entry. A term or a digest of 0 is unknown.
type entry struct{ term, digest uint64 }

// Log is a log as far as it is known: entries[i] has index base+1+i.
type Log struct {
	Base, baseTerm uint64 // the last entry of the snapshot
	entries        []entry
}

func (j *Log) Last() uint64 { return j.Base + uint64(len(j.entries)) }

// Term returns the term of the entry at index; 0 if there is none, or it is
// not known.
func (j *Log) Term(index uint64) uint64 {
	switch {
	case index == j.Base:
		return j.baseTerm
	case index > j.Base && index <= j.Last():
		return j.entries[index-j.Base-1].term
	}
	return 0
}

func (j *Log) LastTerm() uint64 { return j.Term(j.Last()) }

// put stores the entries from first to last, all of one term, and removes any after them. Digest belongs to
// the last one. A gap before them is filled with unknown entries.
func (j *Log) put(first, last, term, digest uint64) {
	if first <= j.Base || last < first || last-first > MaxEntries {
		return
	}
	j.truncate(first)
	if first-j.Last() > MaxEntries {
		return
	}
	for j.Last()+1 < first {
		j.entries = append(j.entries, entry{})
	}
	for j.Last() < last {
		j.entries = append(j.entries, entry{term: term})
	}
	j.entries[len(j.entries)-1].digest = digest
}

// MaxEntries is the most entries that a plausible event adds.
const MaxEntries = 1 << 17

// truncate drops the entries from index on.
func (j *Log) truncate(index uint64) {
	j.entries = j.entries[:min(max(index, j.Base+1)-1, j.Last())-j.Base]
}

// compact replaces the entries up to index with a snapshot.
func (j *Log) compact(index, term uint64) {
	if index > j.Base {
		j.entries = append([]entry(nil), j.entries[min(index, j.Last())-j.Base:]...)
		j.Base, j.baseTerm = index, term
	}
}

// copyFrom copies the entries of other with indexes from from to last.
func (j *Log) copyFrom(other *Log, from, last uint64) {
	if other.Base > j.Base {
		j.compact(other.Base, other.baseTerm)
	}
	from = max(from, j.Base+1)
	j.truncate(from)
	for j.Last() < last && j.Last() < other.Last() {
		index := j.Last() + 1
		if index <= other.Base {
			j.entries = append(j.entries, entry{})
			continue
		}
		j.entries = append(j.entries, other.entries[index-other.Base-1])
	}
}

func (j *Log) clone() Log {
	return Log{j.Base, j.baseTerm, append([]entry(nil), j.entries...)}
}

// forget marks the entries from index on as unknown.
func (j *Log) forget(index uint64) {
	for i := max(index, j.Base+1); i <= j.Last(); i++ {
		j.entries[i-j.Base-1] = entry{}
	}
}
