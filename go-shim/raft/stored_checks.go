package raft

import (
	"errors"
	"fmt"

	"pontoon.dev/go-shim/internal/core"
)

// checkStored compares what a storage has returned with the configuration.
func (c *Config) checkStored(stored *Stored) error {
	return errors.Join(c.checkMembers(stored), c.checkWholeState(stored), c.checkEntryFlags(stored), c.checkForm(&stored.Snapshot))
}

// checkWholeState rejects a storage that has kept the term of each Change, but not its WholeState.
func (c *Config) checkWholeState(stored *Stored) error {
	hasOnlyTerm := stored.Term > 0 && stored.lastIndex() == 0 && len(stored.WholeState) == 0
	if c.WholeState && hasOnlyTerm {
		return fmt.Errorf("%w: WholeState is set, but the storage has only a term: it must save Change.WholeState, "+
			"and return it from Load", ErrConfig)
	}
	return nil
}

// checkEntryFlags rejects a storage that has lost the flags of its entries, which the FSM would then get as commands.
// A service's first entry is always a no-op or a change.
func (c *Config) checkEntryFlags(stored *Stored) error {
	if c.Profile != ProfileService || len(stored.Entries) == 0 {
		return nil
	}
	first := &stored.Entries[0]
	if first.Index != 1 || first.Noop || first.Change {
		return nil
	}
	if _, err := core.DecodeChange(first.Data); err != nil && len(first.Data) > 0 {
		return nil // a command, from a run with ProfileLab
	}
	return fmt.Errorf("%w: entry 1 has lost its flag: the storage must save and return LogEntry.Noop and LogEntry.Change", ErrCorrupt)
}
