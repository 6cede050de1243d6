package main

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"pontoon.dev/go-shim/raft"
	"pontoon.dev/go-shim/transport"
)

// network is the transport. It uses only the servers' part of a member's address.
type network struct {
	*transport.Group
	moved sync.Map // from a raft.Member with an outdated address to its new address
}

func (n *network) SetAddress(id uint64, address string) {
	if moved, ok := n.moved.Load(raft.Member{ID: id, Address: address}); ok {
		address = moved.(string)
	}
	listen, _, _ := strings.Cut(address, ",")
	n.Group.SetAddress(id, listen)
}

// movedMembers returns the members that -found names with a new address, this server last. It
// returns none unless this server runs at its new address and half of all have moved. Otherwise
// -found may be the original one, with addresses that RAFT ADD has replaced since.
func movedMembers(o *options, found, stored []raft.Member) []raft.Member {
	var moved []raft.Member
	for _, m := range found {
		if slices.ContainsFunc(stored, func(s raft.Member) bool { return s.ID == m.ID && s.Address != m.Address }) {
			moved = append(moved, m)
		}
	}
	own := slices.Index(moved, raft.Member{ID: o.id, Address: o.address})
	if own < 0 || 2*len(moved) < len(stored) {
		return nil
	}
	return slices.Concat(moved[:own], moved[own+1:], moved[own:own+1])
}

// followMove lets a cluster meet again at the addresses of -found, and stores them when this
// server leads.
func followMove(o *options, found []raft.Member, node *raft.Node, link *network) {
	const interval = 50 * time.Millisecond
	member := func(id uint64) raft.Member {
		members, _ := node.Members()
		if at := slices.IndexFunc(members, func(m raft.Member) bool { return m.ID == id }); at >= 0 {
			return members[at]
		}
		return raft.Member{}
	}
	// The stored addresses are known once the committed part of the log is applied.
	for commit := node.State().CommitIndex; node.State().AppliedIndex < commit || member(o.id).Address == ""; {
		time.Sleep(interval)
	}
	stored, _ := node.Members()
	moved, outdated := movedMembers(o, found, stored), map[uint64]raft.Member{}
	for _, m := range stored {
		outdated[m.ID] = raft.Member{ID: m.ID, Address: m.Address}
	}
	for _, m := range moved {
		fmt.Printf("server %d has moved to %s\n", m.ID, m.Address)
		if m.ID != o.id {
			link.moved.Store(outdated[m.ID], m.Address)
			link.SetAddress(m.ID, m.Address)
		}
	}
	for _, m := range moved {
		for now := member(m.ID); now.Address == outdated[m.ID].Address; now = member(m.ID) {
			ctx, cancel := context.WithTimeout(context.Background(), timeout)
			if node.AddServer(ctx, raft.Member{ID: m.ID, Address: m.Address, Learner: now.Learner}) != nil {
				time.Sleep(interval) // another server leads, or none does yet
			}
			cancel()
		}
		link.moved.Delete(outdated[m.ID])
	}
}
