package raft

// entryOverhead is what an entry counts beyond its command, as in State.StateBytes.
const entryOverhead = 32

// backlog counts the bytes of the commands that this server appended as leader and has not
// applied yet. That covers uncommitted and unapplied entries.
type backlog struct {
	bytes uint64
	total uint64 // including the applied ones
	spans []span // in log order
}

// span is a run of entries that were appended together.
type span struct{ lastIndex, bytes uint64 }

func (b *backlog) add(lastIndex uint64, entries, commandBytes int) {
	bytes := uint64(commandBytes) + uint64(entries)*entryOverhead
	b.bytes += bytes
	b.total += bytes
	b.spans = append(b.spans, span{lastIndex, bytes})
}

// release removes the spans that end at or before index applied.
func (b *backlog) release(applied uint64) {
	done := 0
	for ; done < len(b.spans) && b.spans[done].lastIndex <= applied; done++ {
		b.bytes -= b.spans[done].bytes
	}
	if rest := b.spans[done:]; len(rest) <= done {
		b.spans = b.spans[:copy(b.spans, rest)] // keeps the capacity
	} else {
		b.spans = rest
	}
}

// truncate removes the spans that end after the log's last index. Another leader has replaced
// their entries, so nothing may ever be applied at their indexes.
func (b *backlog) truncate(lastIndex uint64) {
	for last := len(b.spans) - 1; last >= 0 && b.spans[last].lastIndex > lastIndex; last-- {
		b.bytes -= b.spans[last].bytes
		b.spans = b.spans[:last]
	}
}
