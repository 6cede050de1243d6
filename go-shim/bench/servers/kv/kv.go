// Package kv is the key/value server that Pontoon's benchmark runs on each Raft library. The code
// has moved; this package remains so that programs written for release 0.1.1 still compile.
//
// Deprecated: Use pontoon.dev/bench/servers/kv, in labtests/bench/servers.
package kv

import "pontoon.dev/bench/servers/kv"

type (
	// Options holds the command-line flags of a benchmark server.
	Options = kv.Options
	// Table is the key/value state machine of one Raft group.
	Table = kv.Table
)

// Timeout is the longest time for which a benchmark server waits for one proposal or read.
const Timeout = kv.Timeout

// ErrNoSnapshots is returned when a Raft library asks a benchmark server for a snapshot. The
// benchmark takes none.
var ErrNoSnapshots = kv.ErrNoSnapshots

// Group is the interface through which a benchmark server uses its Raft node in one Raft group.
// Each benchmarked Raft library has its own implementation.
type Group interface {
	Propose(command []byte) error
	Get(key []byte) ([]byte, error)
	IsLeader() bool
}

// Main runs a benchmark server: it parses the command-line flags, calls start to create the Raft
// groups, and serves clients. It exits the process on any error.
func Main(start func(*Options) ([]Group, error)) {
	kv.Main(func(o *Options) ([]kv.Group, error) {
		groups, err := start(o)
		return adapt(groups), err
	})
}

// Serve accepts key/value clients on address until the listener fails. Each key is a decimal number,
// and its requests go to the Raft group groups[key % len(groups)].
func Serve(address string, groups []Group) error { return kv.Serve(address, adapt(groups)) }

func adapt(groups []Group) (adapted []kv.Group) {
	for _, group := range groups {
		adapted = append(adapted, sequential{group})
	}
	return adapted
}

// sequential proposes a client's pipelined commands one at a time.
type sequential struct{ Group }

func (s sequential) ProposeAll(commands [][]byte) error {
	for _, command := range commands {
		if err := s.Propose(command); err != nil {
			return err
		}
	}
	return nil
}
