package rsm

import (
	"context"
	"fmt"
	"sync"

	"pontoon.dev/go-shim/raft"
)

// Machine is the service's state machine. It is called from one goroutine, one
// call at a time.
type Machine interface {
	// Apply executes a committed command and returns the answer for its client.
	// It depends on nothing but the state and the command. The command may be
	// kept, but not changed; the answer is kept by the RSM.
	Apply(command []byte) []byte
	// Snapshot returns the whole state.
	Snapshot() []byte
	// Restore replaces the state by what Snapshot has returned on some server.
	// If it fails, nothing has changed. The snapshot is not to be kept.
	Restore(snapshot []byte) error
}

// Log is what an RSM needs of a raft.Node, whose methods these are.
type Log interface {
	Propose(ctx context.Context, command []byte) (raft.Result, error)
	State() raft.State
	Snapshot(index uint64, data []byte) error
}

// Config says how an RSM is set up. Start needs Raft, Machine, Storage and
// Transport; the zero values of the others are useful.
type Config struct {
	Raft      raft.Config
	Machine   Machine
	Storage   raft.Storage
	Transport raft.Transport

	// MaxStateBytes is how large the log may become in storage before a snapshot
	// must have been made. Snapshots are made at half of it, for they take effect
	// later and other entries arrive meanwhile. 0 or less: never.
	//
	// With a Raft.SnapshotDir, snapshots are files and Raft.SnapshotBytes decides. If that
	// is 0, Start sets it to half of a positive MaxStateBytes. Else the node's default applies.
	MaxStateBytes int
	// MaxSessions is how many sessions there may be at once; 0 is 10,000. Each
	// takes some 200 bytes and the latest answer.
	MaxSessions int
}

// DefaultMaxSessions is the meaning of 0 in Config.MaxSessions.
const DefaultMaxSessions = 10000

// RSM is one server's replica of a state machine. It is the raft.FSM of its
// log; the other methods may be called from any goroutine.
type RSM struct {
	log     Log
	ready   chan struct{} // closed when log is set
	machine Machine
	config  Config
	grown   int // bytes of entries applied since the last snapshot

	mu       sync.Mutex
	sessions *sessions
}

// Start starts a server: a new one if the storage is empty, else the one that
// it kept. The errors are ErrConfig and those of raft.New. A stored snapshot
// that the machine refuses ends the node with raft.ErrRestore.
func Start(config Config) (*RSM, *raft.Node, error) {
	r, err := newRSM(config)
	if err != nil {
		return nil, nil, err
	}
	config.Raft.NoSnapshotRestoreOnStart = false
	if config.Raft.SnapshotBytes == 0 && config.MaxStateBytes > 0 {
		config.Raft.SnapshotBytes = uint64(max(config.MaxStateBytes/2, 1))
	}
	node, err := raft.New(config.Raft, r, config.Storage, config.Transport)
	if err != nil {
		return nil, nil, err
	}
	r.log = node
	close(r.ready)
	return r, node, nil
}

// New makes the replica of a log that exists already and delivers to the RSM.
// Of the configuration it uses Machine, MaxStateBytes, MaxSessions and Raft.SnapshotDir.
func New(log Log, config Config) (*RSM, error) {
	r, err := newRSM(config)
	if err != nil {
		return nil, err
	}
	r.log = log
	close(r.ready)
	return r, nil
}

func newRSM(config Config) (*RSM, error) {
	if config.Machine == nil {
		return nil, fmt.Errorf("%w: Machine is nil", ErrConfig)
	}
	if config.MaxSessions < 0 {
		return nil, fmt.Errorf("%w: MaxSessions is %d, it must be at least 1, or 0 for the default", ErrConfig, config.MaxSessions)
	}
	if config.MaxSessions == 0 {
		config.MaxSessions = DefaultMaxSessions
	}
	return &RSM{ready: make(chan struct{}), machine: config.Machine, config: config, sessions: newSessions()}, nil
}

// Sessions is the number of sessions.
func (r *RSM) Sessions() int {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.sessions.recent.Len()
}
