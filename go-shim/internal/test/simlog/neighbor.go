package simlog

import (
	"bytes"
	"fmt"

	"pontoon.dev/go-shim/raft"
)

// Neighbor is another group in a node's log. It has no node of its own.
type Neighbor struct {
	// Every is the number of the node's writes for each of its own, or 0 if it writes only once.
	Every int
	// CommandBytes is the size of its entries.
	CommandBytes int
	// Compacts makes it replace all earlier entries by a snapshot at each write.
	Compacts bool

	storage     raft.Storage
	turns       int
	first, last uint64 // its snapshot's index, and its last entry's
}

// quietEntries is the most that a Neighbor keeps after its snapshot, so that they stay a small part of a segment.
const quietEntries = 12

// Quiet returns an idle neighbor and one that writes a byte now and then.
func Quiet() []*Neighbor { return []*Neighbor{{CommandBytes: 1}, {Every: 4, CommandBytes: 1}} }

// Open continues from a storage, whose entries it verifies.
func (n *Neighbor) Open(storage raft.Storage) error {
	stored, err := storage.Load()
	if err != nil {
		return err
	}
	last := stored.Snapshot.Index + uint64(len(stored.Entries))
	if last < n.last {
		return fmt.Errorf("another group's log ends at %d, and had reached %d", last, n.last)
	}
	for _, entry := range stored.Entries {
		if !bytes.Equal(entry.Data, n.command(entry.Index)) {
			return fmt.Errorf("entry %d of another group has changed", entry.Index)
		}
	}
	n.storage, n.first, n.last = storage, stored.Snapshot.Index, last
	return nil
}

func (n *Neighbor) command(index uint64) []byte {
	return bytes.Repeat([]byte{byte(index)}, n.CommandBytes)
}

func (n *Neighbor) write() error {
	n.turns++
	isDue := n.Every > 0 && n.turns%n.Every == 0
	if n.last > 0 && !isDue {
		return nil
	}
	index := n.last + 1
	change := &raft.Change{Term: 1, EntriesFrom: index, Entries: []raft.LogEntry{{Index: index, Term: 1, Data: n.command(index)}}}
	if n.Compacts || n.last-n.first >= quietEntries {
		change.Snapshot = raft.StoredSnapshot{Index: n.last, Term: min(n.last, 1)}
	}
	if err := n.storage.Save(change); err != nil {
		return err
	}
	n.first, n.last = max(n.first, change.Snapshot.Index), index
	return nil
}
