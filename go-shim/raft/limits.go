package raft

import (
	"fmt"

	"pontoon.dev/go-shim/internal/wire"
)

// serversMax is the most members that a cluster may get. A membership entry names no more.
const serversMax = 1024

func checkCommandSize(bytes int) error { return checkSize("command", bytes, wire.CommandBytesMax) }

func checkSize(what string, bytes, limit int) error {
	if bytes > limit {
		return fmt.Errorf("%w: the %s has %d bytes, and the limit is %d", ErrTooLarge, what, bytes, limit)
	}
	return nil
}

// checkRoomFor rejects a new member at the limit. The core checks this again when it appends the change,
// which is only after the new server has replied.
func (r *replica) checkRoomFor(id uint64) error {
	members, err := r.members()
	if err == nil && len(members) >= serversMax {
		return fmt.Errorf("%w: a cluster has at most %d servers: remove one before you add server %d", ErrMembers, serversMax, id)
	}
	return err
}
