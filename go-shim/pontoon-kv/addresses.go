package main

import (
	"context"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"pontoon.dev/go-shim/internal/atomicfile"
	"pontoon.dev/go-shim/internal/owner"
	"pontoon.dev/go-shim/pontoon-kv/internal/address"
	"pontoon.dev/go-shim/raft"
	"pontoon.dev/go-shim/transport"
)

// network is the transport of a server without -peers. It uses only the servers' part of a member's address.
type network struct {
	*transport.Group
	moved sync.Map // from a stored raft.Member to the address to use for it, or to ""
	// only, if set, has the members that this server may contact and show. It is set from a start at a
	// new address until there is a leader, because the directory may be a copy of a running member's.
	only atomic.Pointer[[]raft.Member]

	// The log at the start may have moves that the node has yet to apply.
	superseded map[raft.Member]string // from a member at an old address to its address in that log
	lastIndex  uint64                 // of that log
}

// shown returns the address at which to show a member, or "", when the node has applied an index.
func (n *network) shown(m raft.Member, applied uint64) string {
	if next, ok := n.superseded[raft.Member{ID: m.ID, Address: m.Address}]; ok && applied < n.lastIndex {
		return n.current(m.ID, next)
	}
	return n.current(m.ID, m.Address)
}

// current returns the address at which to contact and show a member, or "".
func (n *network) current(id uint64, pair string) string {
	if moved, ok := n.moved.Load(raft.Member{ID: id, Address: pair}); ok {
		return moved.(string)
	}
	if only := n.only.Load(); only != nil && !slices.Contains(*only, raft.Member{ID: id, Address: pair}) {
		return ""
	}
	return pair
}

func (n *network) SetAddress(id uint64, pair string) {
	n.Group.SetAddress(id, address.Servers(n.current(id, pair)))
}

// ReportsLosses repeats the promise of the Group, whose Send is used unchanged.
func (n *network) ReportsLosses(self any) bool { return self == n }

// movedMembers returns the members that -bootstrap names with a new address. It returns none unless this
// server runs at its new address and half of all have moved. Otherwise -bootstrap may be the original
// one, with addresses that RAFT ADD has replaced since.
func movedMembers(o *options, listed, stored []raft.Member) []raft.Member {
	moved := differing(listed, stored)
	if !slices.Contains(moved, raft.Member{ID: o.id, Address: o.address}) || 2*len(moved) < len(stored) {
		return nil
	}
	return moved
}

// differing returns the members that others has with another address.
func differing(members, others []raft.Member) []raft.Member {
	return slices.DeleteFunc(slices.Clone(members), func(m raft.Member) bool {
		other, ok := findMember(others, m.ID)
		return !ok || other.Address == m.Address
	})
}

// moveFile lists the outdated addresses until the log has the new ones, so that a restart does not use them.
func (o *options) moveFile() string { return filepath.Join(string(o.data), "moved") }

// move is what a server that starts at a new address has to follow up.
type move struct {
	outdated []raft.Member // the stored members whose addresses are not used
	blocked  []raft.Member // the other members that are not contacted, because this directory may be a copy
	vacated  []raft.Member // the moved members at their old addresses, where an original would run
}

// planMove lets a cluster meet again at the addresses of -bootstrap. It runs before the node, which
// would contact the stored addresses.
func (o *options) planMove(log raft.Storage, link *network) (plan move, err error) {
	before, _ := os.ReadFile(o.moveFile()) // it is usually missing
	if len(o.members) == 0 && len(before) == 0 {
		return plan, nil
	}
	info, err := o.data.Describe(log)
	if err != nil {
		return plan, nil // raft.New reports it
	}
	var stored []raft.Member
	for id, pair := range info.Addresses {
		stored = append(stored, raft.Member{ID: id, Address: pair})
	}
	changed := differing(o.members, stored)
	if slices.Contains(changed, raft.Member{ID: o.id, Address: o.address}) {
		link.only.Store(&o.members)
	}
	lines, isMove := strings.Fields(string(before)), len(movedMembers(o, o.members, stored)) > 0
	for _, old := range stored {
		listed, isListed := findMember(o.members, old.ID)
		line := fmt.Sprintf("%d=%s", old.ID, old.Address)
		if listed.Address == old.Address || !isMove && !slices.Contains(lines, line) {
			continue
		} else if isListed {
			fmt.Printf("server %d has moved to %s\n", old.ID, listed.Address)
		}
		link.moved.Store(old, listed.Address)
		plan.outdated, lines = append(plan.outdated, old), append(lines, line)
	}
	link.superseded, link.lastIndex = map[raft.Member]string{}, info.LastIndex
	for _, old := range differing(membersIn(lines), stored) {
		link.superseded[old] = info.Addresses[old.ID]
	}
	plan.vacated = o.vacated(stored, lines)
	if slices.Contains(lines, copyMark) {
		slog.Warn(copyWarning, "file", o.moveFile())
	} else {
		plan.blocked = slices.DeleteFunc(stored, func(m raft.Member) bool { return m.ID == o.id || link.current(m.ID, m.Address) != "" })
	}
	if len(plan.outdated) == 0 && len(changed) > 0 {
		slog.Warn("pontoon-kv: ignoring the addresses in -bootstrap that differ from the stored ones. To move a cluster, at least half of "+
			"the members must have new addresses, and this server's entry must equal its -address", "ignored", changed, "address", o.address)
	}
	if !isMove {
		return plan, nil
	}
	return plan, o.writeMoveFile(lines)
}

func (o *options) writeMoveFile(lines []string) error {
	slices.Sort(lines)
	text := strings.Join(slices.Compact(lines), "\n") + "\n"
	return atomicfile.Write(o.opened.Home, o.moveFile(), []byte(text), func(staged, path string) error {
		_ = owner.Prepare(staged, path) // root may lack the right, and this server can read its own file
		return nil
	})
}

// membersIn returns the members at the old addresses that the lines of the move file have.
func membersIn(lines []string) (members []raft.Member) {
	for _, line := range lines {
		var m raft.Member
		if _, err := fmt.Sscanf(line, "%d=%s", &m.ID, &m.Address); err == nil && !slices.Contains(members, m) {
			members = append(members, m)
		}
	}
	return members
}

// vacated returns this server and the listed members of a move at their old addresses. Only the lines
// of the move file have those once the log has the new ones.
func (o *options) vacated(stored []raft.Member, lines []string) []raft.Member {
	own, _ := findMember(stored, o.id)
	known := append([]raft.Member{own}, slices.DeleteFunc(membersIn(lines), func(m raft.Member) bool { return m == own })...)
	return differing(known, append([]raft.Member{{ID: o.id, Address: o.address}}, o.members...))
}

// followMove stores the new addresses when this server leads, its own last.
func (s *server) followMove(o *options, outdated []raft.Member) {
	for !s.node.State().HasLeader {
		time.Sleep(pollInterval)
	}
	if s.link.only.Swap(nil) != nil {
		members, _ := s.node.Members()
		for _, m := range members {
			s.link.SetAddress(m.ID, m.Address)
		}
	}
	outdated = slices.Clone(outdated)
	if own, ok := findMember(outdated, o.id); ok {
		outdated = append(slices.DeleteFunc(outdated, func(m raft.Member) bool { return m == own }), own)
	}
	// A member that is down cannot move yet, and must not hold up the others.
	for ; len(outdated) > 0; time.Sleep(4 * redirectPause) {
		if s.node.Read(context.Background()) != nil { // the members are then current
			continue
		}
		outdated = slices.DeleteFunc(outdated, func(old raft.Member) bool {
			now := s.member(old.ID)
			next := s.link.current(old.ID, old.Address)
			if now.Address != old.Address || next == old.Address {
				s.link.moved.Delete(old)
				return true
			}
			ctx, cancel := context.WithTimeout(context.Background(), timeout)
			defer cancel()
			if next != "" {
				s.node.AddServer(ctx, raft.Member{ID: old.ID, Address: next, Learner: now.Learner}) // it fails unless this server leads
			}
			return false
		})
	}
	o.opened.Home.Remove(o.moveFile())
}
