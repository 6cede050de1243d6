package main

import "slices"

// batchBytes is how large an entry may become by queued writes that join it.
const batchBytes = 4 << 20

// batch is the queued writes that share one entry.
type batch struct {
	writes []*queuedWrite
	group  [][][]byte // their commands
	guard  guard
	bytes  int

	written      map[string]bool // the keys that the commands may write
	writesAnyKey bool
	opensSession bool // which may make the state machine forget another
}

// newBatch returns a batch for the entry at index. With index 0, it takes only plain writes.
func newBatch(index uint64) *batch {
	return &batch{guard: guard{index: index}, written: map[string]bool{}}
}

// accepts reports whether a write may follow the others. One that may not waits for the next entry.
func (b *batch) accepts(write *queuedWrite) bool {
	switch {
	case write.watch != nil && b.guard.index == 0:
		return false // the log may have a write of its keys that is not applied yet
	case len(b.writes) == 0:
		return true
	case (len(write.group) == 0) != (len(b.group) == 0):
		return false // only an entry without commands frees many expired keys
	case b.bytes+sizeOf(write.group) > batchBytes:
		return false
	case write.watch == nil:
		return true
	case write.watch.isOfDraft:
		return false // an earlier command could write one of its keys, or find that one has expired
	case b.opensSession && slices.ContainsFunc(write.group, isOnce):
		return false
	default:
		return !slices.ContainsFunc(write.watch.keys, b.mayWrite)
	}
}

func (b *batch) mayWrite(key []byte) bool { return b.writesAnyKey || b.written[string(key)] }

func (b *batch) add(write *queuedWrite) {
	b.writes = append(b.writes, write)
	b.group = append(b.group, write.group...)
	b.bytes += sizeOf(write.group)
	if write.watch != nil && !write.watch.isOfDraft {
		b.guard.expires = earlierExpiry(b.guard.expires, write.watch.expires)
	}
	for _, args := range write.group {
		b.noteWrites(args)
	}
}

// noteWrites records the keys that a command declares in the table of commands.
func (b *batch) noteWrites(args [][]byte) {
	switch c := lookup(args[0]); {
	case c.name == "once": // it declares only the first key of its command
		b.opensSession = b.opensSession || isOpening(args)
		b.noteWrites(args[3:])
	case !c.has(writes):
	case c.first == 0:
		b.writesAnyKey = true
	default:
		keys := c.keysOf(args)
		for i := 0; i < len(keys); i += c.step {
			b.written[string(keys[i])] = true
		}
	}
}
