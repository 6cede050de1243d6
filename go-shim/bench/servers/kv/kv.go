// Package kv keeps the import path and the API that release 0.1.1 had for the benchmark's servers.
//
// Deprecated: Use pontoon.dev/bench/servers/kv, in labtests/bench/servers.
package kv

import "pontoon.dev/bench/servers/kv"

type (
	// Options are a server's flags.
	Options = kv.Options
	// Table is the state machine of one group.
	Table = kv.Table
)

// Timeout limits one proposal or read.
const Timeout = kv.Timeout

// ErrNoSnapshots is what the servers return when a library asks for a snapshot.
var ErrNoSnapshots = kv.ErrNoSnapshots

// Group is this server's member of one Raft group.
type Group interface {
	Propose(command []byte) error
	Get(key []byte) ([]byte, error)
	IsLeader() bool
}

// Main parses the flags, starts the groups and serves clients. It exits on any error.
func Main(start func(*Options) ([]Group, error)) {
	kv.Main(func(o *Options) ([]kv.Group, error) {
		groups, err := start(o)
		return adapt(groups), err
	})
}

// Serve replies to clients until the listener fails.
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
