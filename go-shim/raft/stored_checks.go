package raft

import (
	"errors"
	"fmt"
)

// checkStored compares what a storage has returned with the configuration.
func (c *Config) checkStored(stored *Stored) error {
	return errors.Join(c.checkMembers(stored), c.checkWholeState(stored), c.checkForm(&stored.Snapshot))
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
