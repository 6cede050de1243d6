// Package shardgrp implements the sharded key/value service of the labs since 2025. It has replica
// groups that each own some of the shards, controllers that move shards between groups, and clerks.
//
// To change the configuration, a controller first stores the next configuration. Then it moves each
// affected shard in three steps: the old group freezes the shard, which stops serving it; the new
// group installs a copy and starts serving it; the old group deletes its copy. When all shards have
// moved, the next configuration becomes the current one. Each step is idempotent, so any controller
// can complete a change that another has begun.
//
// The package imports no lab code. It reaches the network through a [Call], and the key/value
// server that stores the configuration through a [Register].
package shardgrp

import (
	"context"
	"errors"
	"io"
	"time"

	"pontoon.dev/go-shim/lab/service"
	"pontoon.dev/go-shim/raft"
)

// patience is how long a command waits at a server: a leader that is cut off from
// the others must not keep a client that could ask them instead.
const patience = 500 * time.Millisecond

// stateLimit is the limit of the Raft state, in bytes, if the lab sets none: the lab's
// persister takes the whole log with every command, and a long one takes long.
const stateLimit = 50_000

// minEntries is how many entries a snapshot must at least replace: the size of
// the Raft state can lag behind the last snapshot.
const minEntries = 3

// Server is one server of a replica group. It does not read the Raft's applyCh itself. The caller
// must do that in a goroutine, and pass each command to [service.Log.Command] and each snapshot to
// [service.Log.Install]. The goroutine can exit when the channel from [service.Log.Done] is closed.
type Server struct {
	*service.Log
	options service.Options
	store   store
	covered uint64 // the index of the last snapshot
}

// NewServer creates one server of a replica group. The last argument is the number of shards that
// the group owns initially, starting with shard 0. NewServer panics if o.Snapshot was not written
// by this package.
func NewServer(o service.Options, owned int) *Server {
	if o.MaxRaftState < 0 {
		o.MaxRaftState = stateLimit
	}
	s := &Server{Log: service.NewLog(o), options: o, store: newStore(owned)}
	s.Begin(s)
	return s
}

// Handle is the handler of all RPCs from clerks and controllers.
func (s *Server) Handle(request []byte, reply *[]byte) {
	ctx, cancel := context.WithTimeout(context.Background(), patience)
	defer cancel()
	result, err := s.Propose(ctx, request)
	switch {
	case err == nil:
		*reply, _ = result.Value.([]byte)
	case errors.Is(err, raft.ErrNotLeader), errors.Is(err, raft.ErrSuperseded):
		*reply = []byte{byte(notLeader)}
	default:
		*reply = []byte{byte(unknown)}
	}
}

// Apply executes the command in a committed entry, and returns the encoded reply. It implements
// raft.FSM.
func (s *Server) Apply(entry raft.Entry) any {
	answer := s.store.execute(entry.Command)
	// The last snapshot still has what was deleted, so a new one is due.
	deleted := len(entry.Command) > 0 && entry.Command[0] == opDelete
	full := entry.Index >= s.covered+minEntries && s.options.StateBytes() >= s.options.MaxRaftState/2
	if deleted || full {
		s.covered = entry.Index
		_ = s.Snapshot(entry.Index, s.store.snapshot()) // an error says that the server has ended
	}
	return answer
}

// Restore replaces the server's shards with the contents of a snapshot. It implements raft.FSM.
func (s *Server) Restore(snapshot raft.Snapshot) error {
	data, err := io.ReadAll(snapshot.State)
	if err != nil {
		return err
	}
	store, err := restore(data)
	if err == nil {
		s.store, s.covered = store, snapshot.Index
	}
	return err
}
