package raft

import "sort"

// entryOverhead is what an entry counts beyond its command, as in State.StateBytes.
const entryOverhead = 32

func backlogBytes(entries, commandBytes int) uint64 {
	return uint64(commandBytes) + uint64(entries)*entryOverhead
}

// spanBytes is the size at which a span ends. The gate counts a span as unsent until all of it is sent.
const spanBytes = 64 << 10

// backlog counts the bytes of the commands that this server appended as leader and has not
// applied yet. That covers uncommitted and unapplied entries.
type backlog struct {
	bytes uint64
	total uint64 // including the applied ones
	taken uint64 // total when the writer took its latest batch
	spans []span // in log order
}

// span is a run of entries that were appended together.
type span struct {
	lastIndex, bytes uint64
	end              uint64 // the previous span's end plus bytes
}

func (b *backlog) add(lastIndex uint64, entries, commandBytes int) {
	bytes := backlogBytes(entries, commandBytes)
	b.bytes += bytes
	b.total += bytes
	b.spans = append(b.spans, span{lastIndex, bytes, b.end() + bytes})
}

func (b *backlog) end() uint64 {
	if len(b.spans) == 0 {
		return 0
	}
	return b.spans[len(b.spans)-1].end
}

// bytesAfter returns the size of the spans that end after index.
func (b *backlog) bytesAfter(index uint64) uint64 {
	first := sort.Search(len(b.spans), func(i int) bool { return b.spans[i].lastIndex > index })
	if first == len(b.spans) {
		return 0
	}
	return b.end() - b.spans[first].end + b.spans[first].bytes
}

// unsaved returns the size of the commands that wait for the writer's next batch.
func (b *backlog) unsaved() uint64 { return b.total - b.taken }

// noteTaken follows each batch from the core, which holds all entries so far.
func (b *backlog) noteTaken() { b.taken = b.total }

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
