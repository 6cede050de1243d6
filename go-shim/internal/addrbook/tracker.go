package addrbook

import (
	"fmt"
	"hash/fnv"
	"maps"
	"slices"

	"pontoon.dev/go-shim/internal/core"
)

// Tracker tracks the members' addresses and which of them the transport has yet to get.
type Tracker struct {
	self      uint64
	applied   Book   // from applied entries and snapshots
	data      Book   // Member.Data, likewise
	changedAt uint64 // the index of the latest of those
	proposed  map[uint64]proposedAddress
	updates   Book // for the next TakeUpdates

	// version counts the changes. taken is the version of the latest TakeUpdates, and published the
	// version that the transport has.
	version, taken, published uint64
}

// proposedAddress is an address in an entry that is stored and may be uncommitted. It takes effect
// immediately, because committing the entry may need this member.
type proposedAddress struct {
	index   uint64
	address string
}

// NewTracker returns the empty Tracker of server self.
func NewTracker(self uint64) Tracker {
	return Tracker{self: self, applied: Book{}, data: Book{}, proposed: map[uint64]proposedAddress{}}
}

// changed queues all addresses for the transport, and forgets the servers that have none.
func (t *Tracker) changed() {
	if t.updates == nil {
		t.updates = Book{}
	}
	maps.Copy(t.updates, t.applied)
	for id, p := range t.proposed {
		t.updates[id] = p.address
	}
	delete(t.updates, t.self)
	maps.DeleteFunc(t.applied, func(_ uint64, address string) bool { return address == "" })
	t.version++
}

// Current returns the address that the transport has for a server.
func (t *Tracker) Current(id uint64) string {
	if p, ok := t.proposed[id]; ok {
		return p.address
	}
	return t.applied[id]
}

// HasUpdates reports whether anything has changed since TakeUpdates.
func (t *Tracker) HasUpdates() bool { return t.taken != t.version }

// TakeUpdates returns the addresses for the transport. Call MarkPublished when it has them.
func (t *Tracker) TakeUpdates() Book {
	updates := t.updates
	t.updates, t.taken = nil, t.version
	return updates
}

// MarkPublished notes that the transport has the result of the latest TakeUpdates.
func (t *Tracker) MarkPublished() { t.published = t.taken }

// IsPublished reports whether the transport has a version that Learn returned.
func (t *Tracker) IsPublished(version uint64) bool { return t.published >= version }

// Propose notes the addresses in entries, which replace the log from index from on.
func (t *Tracker) Propose(from uint64, entries []core.Entry) {
	isChanged := false
	for id, p := range t.proposed {
		if from > 0 && p.index >= from {
			delete(t.proposed, id)
			t.applied[id] += "" // an unknown server gets the empty address, which removes it
			isChanged = true
		}
	}
	for i := range entries {
		if !entries[i].Change {
			continue
		}
		change, err := core.DecodeChange(entries[i].Data)
		if err != nil {
			continue // the node reports it when it applies the entry
		}
		addresses := Book{}
		addresses.Add(change.Context)
		for id, address := range addresses {
			t.proposed[id] = proposedAddress{entries[i].Index, address}
			isChanged = true
		}
	}
	if isChanged {
		t.changed()
	}
}

// Apply takes the encoded addresses of the membership change at index, and the resulting members.
func (t *Tracker) Apply(index uint64, encoded []byte, members *core.Membership) {
	t.applied.Add(encoded)
	needed := slices.Concat(members.Voters, members.Outgoing, members.Learners)
	for id := range t.applied {
		if !slices.Contains(needed, id) {
			t.applied[id] = ""
		}
	}
	t.data.AddData(encoded)
	maps.DeleteFunc(t.data, func(id uint64, _ string) bool { return !slices.Contains(needed, id) })
	t.Restore(index, t.applied, t.data)
}

// Restore sets the addresses and the members' data as of index.
func (t *Tracker) Restore(index uint64, addresses, data Book) {
	t.applied, t.data, t.changedAt = addresses, data, index
	maps.DeleteFunc(t.proposed, func(_ uint64, p proposedAddress) bool { return p.index <= index })
	t.changed()
}

// Learn takes the addresses that come with the announcement of a snapshot: those in the snapshot,
// and the sender's. It returns the version that includes them.
func (t *Tracker) Learn(addresses Book, sender uint64, senderAddress string) uint64 {
	if len(t.applied) == 0 {
		t.applied = addresses
	}
	if senderAddress != "" {
		t.applied[sender] = senderAddress
		delete(t.proposed, sender) // it is outdated, because the snapshot replaces the whole log
	}
	t.changed()
	return t.version
}

// Encode returns the applied addresses and data, for a snapshot.
func (t *Tracker) Encode() (encoded []byte) {
	all := maps.Clone(t.applied)
	maps.Copy(all, t.data)
	for _, id := range all.ids() {
		encoded = AppendMember(encoded, id, t.applied[id], t.data[id])
	}
	return encoded
}

// Applied returns a server's address as of ChangedAt.
func (t *Tracker) Applied(id uint64) string { return t.applied[id] }

// Data returns a server's Member.Data as of ChangedAt, and whether it was ever demoted.
func (t *Tracker) Data(id uint64) (data string, wasDemoted bool) { return parseData(t.data[id]) }

// ChangedAt returns the index of the latest applied membership change or snapshot.
func (t *Tracker) ChangedAt() uint64 { return t.changedAt }

// Hash returns a hash of the applied addresses and data, which servers compare.
func (t *Tracker) Hash() uint64 {
	hash := fnv.New64a()
	for _, id := range t.applied.ids() {
		data, _ := t.Data(id)
		fmt.Fprintf(hash, "%d %q %q\n", id, t.applied[id], data)
	}
	return hash.Sum64()
}
