package raft

import (
	"bytes"
	"slices"

	"pontoon.dev/go-shim/internal/core"
	"pontoon.dev/go-shim/internal/wire"
)

// recoveryEntries is the number of membership changes that a recovery appends. The last one names
// only the recovered server.
const recoveryEntries = 4

// dropOldAddresses replaces the addresses from before the latest recovery by the recovered
// server's. Otherwise replaying the log would direct this server, and every server that joins, to
// the old cluster. The storage itself is not rewritten, because that could take a Save of any size.
func (s *Stored) dropOldAddresses() {
	end, id := s.latestRecovery()
	if end == 0 {
		return
	}
	recovered := Stored{Snapshot: s.Snapshot, Entries: s.Entries[:end]}
	last, _ := membershipChange(&s.Entries[end-1])
	data := book{}
	data.addData(last.Context)
	addresses := appendMember(nil, Member{ID: id, Address: lastMember(&recovered, id).Address, Data: data[id]})
	s.Entries = slices.Clone(s.Entries) // the storage may share its memory
	for i := range end {
		if change, ok := membershipChange(&s.Entries[i]); ok {
			change.Context = addresses
			s.Entries[i].Data = change.Encode()
		}
	}
	header := wire.Append(nil, addresses)
	if _, state, err := unwrap(s.Snapshot.Data); err == nil && !bytes.HasPrefix(s.Snapshot.Data, header) {
		s.Snapshot.Data = append(header, state...)
	}
}

// latestRecovery returns the number of entries up to the end of the latest recovery, or 0, and the
// recovered server. Only a recovery starts a term with a membership change instead of a no-op.
func (s *Stored) latestRecovery() (end int, id uint64) {
	term := max(s.Snapshot.Term, 1) // Bootstrap starts term 1
	for i := range len(s.Entries) - recoveryEntries + 1 {
		entry := &s.Entries[i]
		if entry.Term == term {
			continue
		}
		term = entry.Term
		_, isChange := membershipChange(entry)
		if last, ok := membershipChange(&s.Entries[i+recoveryEntries-1]); isChange && ok && len(last.Steps) == 1 {
			end, id = i+recoveryEntries, last.Steps[0].ID
		}
	}
	return end, id
}

// lastMember returns the latest address and data of a server in a storage, even if the server was
// removed after that. They are empty if there are none.
func lastMember(stored *Stored, id uint64) Member {
	addresses, data := book{}, snapshotData(stored.Snapshot.Data)
	if known, _, err := unwrap(stored.Snapshot.Data); err == nil {
		addresses = known
	}
	for i := range stored.Entries {
		if change, ok := membershipChange(&stored.Entries[i]); ok {
			addresses.add(change.Context)
			data.addData(change.Context)
		}
	}
	return Member{ID: id, Address: addresses[id], Data: data[id]}
}

// membershipChange decodes an entry, unless it is a command, a no-op or the storage's identity.
func membershipChange(entry *LogEntry) (change core.Change, ok bool) {
	if !entry.Change {
		return change, false
	}
	change, err := core.DecodeChange(entry.Data)
	return change, err == nil && change.Transition != core.Carrier
}
