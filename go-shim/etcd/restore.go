package etcd

import (
	"fmt"
	"math"
	"math/rand/v2"

	pb "go.etcd.io/raft/v3/raftpb"

	"pontoon.dev/go-shim/internal/core"
)

// seed is for the election timeouts. Tests replace it.
var seed = rand.Uint64

// restored is what the program's Storage holds, for the core. The members are those before
// the first entry.
func restored(storage Storage) (stored *core.Stored, members core.Membership, err error) {
	wireHard, wireMembers, err := storage.InitialState()
	if err != nil {
		return nil, members, err
	}
	hard, members := readHardState(wireHard), readConfState(wireMembers)
	first, err := storage.FirstIndex()
	if err != nil {
		return nil, members, err
	}
	last, err := storage.LastIndex()
	if err != nil {
		return nil, members, err
	}
	stored = &core.Stored{Term: hard.term, HasVote: hard.vote != None, VotedFor: hard.vote, EntriesFrom: first, CommitIndex: hard.commit}
	if first > 1 {
		term, err := storage.Term(first - 1)
		if err != nil {
			return nil, members, err
		}
		stored.Snapshot = snapshotAt(first-1, term, members)
	}
	// Entries alone are from a crash during the very first write: nothing was promised yet,
	// and if they are the founding ones, some may be missing.
	isTorn := hard == hardState{} && first == 1 && len(members.Voters) == 0
	for next := first; next <= last && !isTorn; next = first + uint64(len(stored.Entries)) {
		page, err := readPage(storage, next, last+1, math.MaxUint64)
		if err != nil {
			return nil, members, err
		}
		entries, err := toCore(page)
		if err != nil {
			return nil, members, err
		}
		stored.Entries = append(stored.Entries, entries...)
	}
	return stored, members, nil
}

// readPage returns one or more consecutive entries from the start of [lo, hi). Storage decides how many.
func readPage(storage Storage, lo, hi, maxSize uint64) ([]Entry, error) {
	entries, err := storage.Entries(lo, hi, maxSize)
	if err != nil {
		return nil, fmt.Errorf("Entries(%d, %d) failed: %w", lo, hi, err)
	}
	if len(entries) == 0 {
		return nil, fmt.Errorf("Entries(%d, %d) returned no entry", lo, hi)
	}
	entries = entries[:min(uint64(len(entries)), hi-lo)]
	for i := range entries {
		if got, want := readEntry(entries[i]).index, lo+uint64(i); got != want {
			return nil, fmt.Errorf("Entries(%d, %d) returned entry %d in place of entry %d", lo, hi, got, want)
		}
	}
	return entries, nil
}

// snapshotAt is a program's snapshot for the core. One that founds a cluster may have term 0,
// which no entry has: it counts as 1, on every server.
func snapshotAt(index, term uint64, members core.Membership) core.Snapshot {
	return core.Snapshot{Index: index, Term: max(term, 1), Members: members.Encode()}
}

// founding are the first entries of a cluster: one for each member.
func founding(peers []Peer) ([]Entry, error) {
	entries := make([]Entry, len(peers))
	for i, peer := range peers {
		typ, data, err := pb.MarshalConfChange(singleChange{pb.ConfChangeAddNode, peer.ID}.wire(peer.Context))
		if err != nil {
			return nil, err
		}
		entries[i] = entry{uint64(i + 1), 1, typ, data}.wire()
	}
	return entries, nil
}
