package raft

import (
	"errors"
	"fmt"
	"slices"

	"pontoon.dev/go-shim/internal/core"
	"pontoon.dev/go-shim/internal/nodetypes"
)

// history follows the entries of a log, in order.
type history struct {
	nodetypes.History
	term       uint64 // of the latest entry, even if Last leaves it out
	hasCommand bool   // among the entries after the snapshot
}

// historyAfter returns the history of a log that begins after a snapshot, or at the start if index is 0.
func historyAfter(index, term uint64) history {
	return history{Last: nodetypes.Position{Index: index, Term: term}, term: term}
}

// follow takes the next entries. A leader begins its term with a no-op, so only a recovery begins a term above 1
// with a membership change.
func (h *history) follow(entries []core.Entry) {
	for i := range entries {
		entry := &entries[i]
		isCommand := !entry.Noop && !entry.Change
		switch {
		case entry.Change && entry.Term > max(h.term, 1):
			h.Recovered = h.Last
		case isCommand || !h.EndsAtRecovery():
			h.Last = nodetypes.Position{Index: entry.Index, Term: entry.Term}
		}
		h.term = entry.Term
		h.hasCommand = h.hasCommand || isCommand
	}
}

// InspectHistory returns the history of a stopped server's whole log, given what Inspect has returned for it.
// It is for Pontoon's own packages, and can change in any release.
func InspectHistory(storage Storage, info nodetypes.StorageInfo) (nodetypes.History, error) {
	h, err := readHistory(storage, info)
	return h.History, err
}

// hasCommand reports whether the log of server id has a command after its snapshot.
func hasCommand(storage Storage, id uint64) (bool, error) {
	info, err := Inspect(storage, id)
	if err != nil {
		return false, err
	}
	h, err := readHistory(storage, info)
	return h.hasCommand, err
}

// readHistory replays a stopped server's log through a temporary core. The stored form of an entry does not show whether
// it is a command, a no-op or a membership change, because any of them can be stored inside the server's identity.
func readHistory(storage Storage, info nodetypes.StorageInfo) (history, error) {
	described := describeStorage(storage)
	stored, err := described.loadOutline()
	if err != nil {
		return history{}, err
	}
	stored.CommitIndex = info.LastIndex // so that the core delivers every entry
	machine, err := described.inspectionCore(info.ID, &stored)
	if err != nil {
		return history{}, err
	}
	defer machine.Free()
	h := historyAfter(stored.Snapshot.Index, stored.Snapshot.Term)
	if err := h.noteServers(machine); err != nil {
		return history{}, err
	}
	for delivered := stored.Snapshot.Index; delivered < info.LastIndex; {
		entries, err := described.nextEntries(machine)
		if err != nil {
			return history{}, fmt.Errorf("raft: reading the log after entry %d: %w", delivered, err)
		}
		for i := range entries {
			if err := h.replay(machine, entries[i:i+1]); err != nil {
				return history{}, err
			}
			delivered = entries[i].Index
		}
	}
	return h, nil
}

// replay is follow for one entry of a core that no node runs.
func (h *history) replay(machine *core.Node, entry []core.Entry) error {
	hadEndedAtRecovery := h.EndsAtRecovery()
	h.follow(entry)
	if entry[0].Change {
		if _, err := machine.ApplyChange(0, true); err != nil {
			return err
		}
	}
	if h.EndsAtRecovery() || !entry[0].Change && !hadEndedAtRecovery {
		return nil
	}
	return h.noteServers(machine)
}

func (h *history) noteServers(machine *core.Node) error {
	members, err := machine.Members()
	h.Servers = slices.Concat(members.Voters, members.Outgoing, members.Learners)
	slices.Sort(h.Servers)
	h.Servers = slices.Compact(h.Servers)
	return err
}

// nextEntries returns the next committed entries of a core that no node runs. It returns none if it had to load them.
func (s *describedStorage) nextEntries(machine *core.Node) ([]core.Entry, error) {
	batch, err := machine.Apply(batchBytes)
	if err == core.ErrNoWork && s.Log != nil {
		return nil, s.loadInto(machine)
	} else if err != nil {
		return nil, err
	}
	return batch.Entries, nil
}

// loadInto gives a core the entries that it needs from the log on disk.
func (s *describedStorage) loadInto(machine *core.Node) error {
	load, err := machine.Load()
	if err != nil {
		return err
	}
	result := errors.New("the storage does not have it")
	err = s.Log.Read(load, func(entries core.Loaded) {
		if !entries.IsEmpty() {
			_, result = machine.LoadDone(0, entries)
		}
	})
	if err != nil {
		return err
	}
	return result
}

// lastPosition returns the position by which the log of a running node is compared. The caller holds mu.
func (n *Node) lastPosition() nodetypes.Position {
	r := n.replica
	if r.refresh(); r.applier.applied >= r.state.LastIndex {
		return r.applier.history.Last
	}
	return nodetypes.Position{Index: r.state.LastIndex, Term: r.state.LastTerm} // the other entries may be commands
}
