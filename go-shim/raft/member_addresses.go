package raft

import (
	"context"

	"pontoon.dev/go-shim/internal/addrbook"
	"pontoon.dev/go-shim/internal/core"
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

// changesIn returns the membership changes among entries, which are the entries that hold addresses.
func changesIn(entries []LogEntry) (changes []core.Entry) {
	for i := range entries {
		if entries[i].Change {
			changes = append(changes, core.Entry(entries[i]))
		}
	}
	return changes
}

// setAddresses passes addresses to the transport.
func (n *Node) setAddresses(addresses addrbook.Book) {
	if len(addresses) == 0 {
		return
	}
	transport, ok := n.transport.(Addresser)
	if !ok {
		return
	}
	n.useTransport(context.Background(), func() {
		for id, address := range addresses {
			if n.routes.addresses[id] = address; address == "" {
				delete(n.routes.addresses, id)
			}
			if !n.isStopped() && !n.routes.onTrial[id] {
				transport.SetAddress(id, address)
			}
		}
	})
}
