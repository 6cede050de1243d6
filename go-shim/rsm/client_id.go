package rsm

import (
	"context"
	"fmt"

	"pontoon.dev/go-shim/raft"
)

// Entries and snapshots name a session by the index of the entry that opened it. A restored or recovered
// cluster reuses indexes, so with Config.UniqueClientIDs a client gets that index XOR a mask from the
// cluster's random ID. Another cluster unmasks it to a random number, which names no session. Apply
// never sees the mask, so all servers apply an entry alike, whatever their release and configuration.

// maskedBit is set in every masked ID, which therefore differs from every index. It is the highest
// bit of the integers that a float64 holds exactly.
const maskedBit = 1 << 52

// identified is a Log that knows its cluster's ID.
type identified interface{ Identity() raft.Identity }

// mask returns the value that converts between the index of a session and its client ID.
func (r *RSM) mask(ctx context.Context) (uint64, error) {
	if !r.config.UniqueClientIDs {
		return 0, nil
	}
	log := r.log.(identified)
	cluster := log.Identity().Cluster
	if cluster == 0 {
		// A new server knows the ID once it has applied an entry. This one has no effect.
		if _, err := r.submit(ctx, command{kind: end}); err != nil {
			return 0, err
		}
		cluster = log.Identity().Cluster
	}
	if cluster == 0 {
		return 0, fmt.Errorf("%w: UniqueClientIDs needs a cluster ID: use raft.ProfileService, "+
			"and upgrade the members that run release 0.1.0", ErrConfig)
	}
	return maskedBit | cluster%maskedBit, nil
}
