package raft

import (
	"maps"
	"slices"

	"pontoon.dev/go-shim/internal/core"
	"pontoon.dev/go-shim/internal/wire"
)

// Addresser is an optional interface of a Transport that needs to know the servers' addresses. The
// node calls SetAddress for the other members when it starts and whenever an address changes,
// before it sends to them. An empty address tells the transport to forget that server. The transport should
// still reply to that server's requests, because a leader that removes itself waits for those replies.
// It should also deliver the requests that it has accepted, because the last one tells the server of its removal.
//
// After SetAddress, every Send to that server must go to the new address. The leader relies on this
// to test an address before it accepts a membership change: it sets the address, sends one request,
// and sets the previous address again. To test a new address of its own, the leader sends a request
// to its own ID.
//
// A call of SetAddress never overlaps with another one or with a call of Send. SetAddress may call
// these methods of the node, and no others: State, Stats, Health, Members, Identity, Done and Err.
type Addresser interface {
	SetAddress(id uint64, address string)
}

// book has the members' addresses.
type book map[uint64]string

func (b book) ids() []uint64 {
	ids := make([]uint64, 0, len(b))
	for id := range b {
		ids = append(ids, id)
	}
	slices.Sort(ids)
	return ids
}

// takeEmpty moves the servers without an address into the result.
func (b book) takeEmpty() (empty book) {
	for id, address := range b {
		if address != "" {
			continue
		}
		if empty == nil {
			empty = book{}
		}
		empty[id] = ""
		delete(b, id)
	}
	return empty
}

func (b book) encode() (to []byte) {
	for _, id := range b.ids() {
		to = appendAddress(to, id, b[id])
	}
	return to
}

// add adds the addresses that encode wrote. It returns false if they are corrupt.
func (b book) add(encoded []byte) bool {
	r := wire.Reader{B: encoded}
	for len(r.B) > 0 {
		id, address := r.Uvarint(), r.Bytes()
		if r.Bad {
			return false
		}
		b[id] = string(address)
	}
	return true
}

// addressState tracks the members' addresses and which of them the transport has yet to get.
type addressState struct {
	self      uint64
	applied   book   // from applied entries and snapshots
	data      book   // Member.Data, likewise
	changedAt uint64 // the index of the latest of those
	proposed  map[uint64]proposedAddress
	updates   book // for the next batch

	// version counts the changes. taken is the version in the latest batch, and published the
	// version that the transport has.
	version, taken, published uint64
}

// proposedAddress is an address in an entry that is stored and may be uncommitted. It takes effect
// immediately, because committing the entry may need this member.
type proposedAddress struct {
	index   uint64
	address string
}

// changed queues all addresses for the transport, and forgets the servers that have none.
func (a *addressState) changed() {
	if a.updates == nil {
		a.updates = book{}
	}
	maps.Copy(a.updates, a.applied)
	for id, p := range a.proposed {
		a.updates[id] = p.address
	}
	delete(a.updates, a.self)
	maps.DeleteFunc(a.applied, func(_ uint64, address string) bool { return address == "" })
	a.version++
}

// current returns the address that the transport has for a server.
func (a *addressState) current(id uint64) string {
	if p, ok := a.proposed[id]; ok {
		return p.address
	}
	return a.applied[id]
}

func (a *addressState) hasUpdates() bool { return a.taken != a.version }

func (a *addressState) takeUpdates() book {
	updates := a.updates
	a.updates, a.taken = nil, a.version
	return updates
}

// propose notes the addresses in entries, which replace the log from index from on.
func (a *addressState) propose(from uint64, entries []LogEntry) {
	isChanged := false
	for id, p := range a.proposed {
		if from > 0 && p.index >= from {
			delete(a.proposed, id)
			a.applied[id] += "" // an unknown server gets the empty address, which removes it
			isChanged = true
		}
	}
	for i := range entries {
		if !entries[i].Change {
			continue
		}
		change, err := core.DecodeChange(entries[i].Data)
		if err != nil {
			continue // applyChange reports it
		}
		addresses := book{}
		addresses.add(change.Context)
		for id, address := range addresses {
			a.proposed[id] = proposedAddress{entries[i].Index, address}
			isChanged = true
		}
	}
	if isChanged {
		a.changed()
	}
}

// apply takes the encoded addresses of the membership change at index, and the resulting members.
func (a *addressState) apply(index uint64, encoded []byte, members *core.Membership) {
	a.applied.add(encoded)
	needed := slices.Concat(members.Voters, members.Outgoing, members.Learners)
	for id := range a.applied {
		if !slices.Contains(needed, id) {
			a.applied[id] = ""
		}
	}
	a.data.addData(encoded)
	maps.DeleteFunc(a.data, func(id uint64, _ string) bool { return !slices.Contains(needed, id) })
	a.restore(index, a.applied, a.data)
}

// restore sets the addresses and the members' data as of index.
func (a *addressState) restore(index uint64, addresses, data book) {
	a.applied, a.data, a.changedAt = addresses, data, index
	maps.DeleteFunc(a.proposed, func(_ uint64, p proposedAddress) bool { return p.index <= index })
	a.changed()
}

// learn takes the addresses that come with the announcement of a snapshot: those in the snapshot,
// and the sender's. It returns the version that includes them.
func (a *addressState) learn(addresses book, sender uint64, senderAddress string) uint64 {
	if len(a.applied) == 0 {
		a.applied = addresses
	}
	if senderAddress != "" {
		a.applied[sender] = senderAddress
		delete(a.proposed, sender) // it is outdated, because the snapshot replaces the whole log
	}
	a.changed()
	return a.version
}

// setAddresses passes addresses to the transport.
func (n *Node) setAddresses(addresses book) {
	if len(addresses) == 0 {
		return
	}
	transport, ok := n.transport.(Addresser)
	if !ok {
		return
	}
	n.sendMu.Lock()
	defer n.sendMu.Unlock()
	for id, address := range addresses {
		if n.routes.addresses[id] = address; address == "" {
			delete(n.routes.addresses, id)
		}
		if !n.isStopped() && !n.routes.onTrial[id] {
			transport.SetAddress(id, address)
		}
	}
}
