package main

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"pontoon.dev/go-shim/pontoon-kv/internal/address"
	"pontoon.dev/go-shim/raft"
	"pontoon.dev/go-shim/transport"
)

// network is the transport. It uses only the servers' part of a member's address.
type network struct {
	*transport.Group
	moved sync.Map // from a raft.Member with an outdated address to its new address
}

func (n *network) SetAddress(id uint64, pair string) {
	if moved, ok := n.moved.Load(raft.Member{ID: id, Address: pair}); ok {
		pair = moved.(string)
	}
	n.Group.SetAddress(id, address.Servers(pair))
}

// ReportsLosses repeats the promise of the Group, whose Send is used unchanged.
func (n *network) ReportsLosses(self any) bool { return self == n }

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

// followMove lets a cluster meet again at the addresses of -bootstrap, and stores them when this
// server leads. The committed part of the log must be applied.
func (s *server) followMove(o *options, link *network) {
	for s.member(o.id).Address == "" {
		time.Sleep(redirectPause)
	}
	stored, _ := s.node.Members()
	moved, outdated := movedMembers(o, o.members, stored), map[uint64]raft.Member{}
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
	// A member that is down cannot move yet, and must not hold up the others.
	for ; len(moved) > 0; time.Sleep(redirectPause) {
		moved = slices.DeleteFunc(moved, func(m raft.Member) bool {
			now := s.member(m.ID)
			if now.Address != outdated[m.ID].Address {
				link.moved.Delete(outdated[m.ID])
				return true
			}
			ctx, cancel := context.WithTimeout(context.Background(), timeout)
			defer cancel()
			s.node.AddServer(ctx, raft.Member{ID: m.ID, Address: m.Address, Learner: now.Learner}) // it fails unless this server leads
			return false
		})
	}
}
