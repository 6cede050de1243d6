package raft

import (
	"errors"
	"fmt"
	"math/rand/v2"

	"pontoon.dev/go-shim/internal/core"
)

// Recover makes a stopped server the only member of a new cluster, which starts with everything
// in its storage. It is the last resort after a majority of the storages is lost for good. Start
// the server with the same config afterwards, and add new servers with new IDs.
//
// Commands that were acknowledged without this server are lost, and commands in its log that were
// never acknowledged take effect. The new cluster has a new ID, so it rejects the old servers. If a
// majority of them still runs, the old cluster goes on separately.
//
// The storage changes in one Save. After an ErrConfig, ErrIdentity or ErrMembers it is unchanged.
func Recover(config Config, storage Storage) error {
	if len(config.Voters) > 0 || config.Profile != ProfileService {
		return fmt.Errorf("%w: Recover changes the members, so the cluster must come from Bootstrap and not from Config.Voters", ErrConfig)
	}
	c, err := config.core()
	if err != nil {
		return err
	}
	stored, err := storage.Load()
	if err != nil {
		return fmt.Errorf("raft: loading from storage: %w", err)
	}
	machine, err := core.Make(c, stored.core(), 0)
	if err != nil {
		return makeError(err)
	}
	defer machine.Free()
	if _, err := machine.Recover(0, rand.Uint64()|1); errors.Is(err, core.ErrMembers) {
		return fmt.Errorf("%w: server %d: %w", ErrMembers, config.ID, err)
	} else if err != nil {
		return fmt.Errorf("raft: %w", err)
	}
	work, err := machine.Work(0)
	if err != nil {
		return fmt.Errorf("raft: %w", err)
	}
	if err := storage.Save(new(Change).set(work.Persist)); err != nil {
		return fmt.Errorf("%w: %w", ErrStorage, err)
	}
	return nil
}
