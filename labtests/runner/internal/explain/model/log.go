package model

// entry is what is known of an entry of a log. Term 0 is an unknown one, Digest
// 0 an unknown command.
type entry struct{ term, digest uint64 }

// Log is a log as far as it is known: entries[i] has index base+1+i.
type Log struct {
	Base, baseTerm uint64 // the last entry that a snapshot stands for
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

// put sets the entries from first to last, of one term; digest is the last
// one's. What stood behind them goes; a gap before them is filled with unknown
// ones.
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

// MaxEntries is how many entries a believable event adds at most.
const MaxEntries = 1 << 17

// truncate drops the entries from index on.
func (j *Log) truncate(index uint64) {
	if index <= j.Base {
		index = j.Base + 1
	}
	if index <= j.Last() {
		j.entries = j.entries[:index-j.Base-1]
	}
}

// compact lets a snapshot stand for everything up to index, of term.
func (j *Log) compact(index, term uint64) {
	if index <= j.Base {
		return
	}
	if index >= j.Last() {
		j.entries = nil
	} else {
		j.entries = append([]entry(nil), j.entries[index-j.Base:]...)
	}
	j.Base, j.baseTerm = index, term
}

// copyFrom copies what other has from index on up to last.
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

// forget keeps the entries from index on as unknown ones.
func (j *Log) forget(index uint64) {
	for i := max(index, j.Base+1); i <= j.Last(); i++ {
		j.entries[i-j.Base-1] = entry{}
	}
}
