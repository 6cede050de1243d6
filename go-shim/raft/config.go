package raft

import (
	"cmp"
	"errors"
	"fmt"
	"log/slog"
	"math"
	"math/rand/v2"
	"slices"
	"time"

	"pontoon.dev/go-shim/internal/core"
	"pontoon.dev/go-shim/trace"
)

// Profile selects a preset of Raft extensions and default timeouts: ProfileService for production
// services, or ProfileLab for MIT's Raft labs. Both have the same safety guarantees.
type Profile int

const (
	// ProfileService is the default profile, for production services. A new leader appends a no-op
	// entry, so that entries of older terms commit without waiting for a command (Raft paper, §8). By
	// default the election timeout is 1 to 2 s, and the heartbeat interval is 100 ms.
	ProfileService Profile = iota
	// ProfileLab is the profile for programs that expect the nth command at log index n, such as the
	// tests of MIT's Raft labs. The log holds only commands: a new leader appends no no-op entry.
	ProfileLab
)

// Config configures a server. An optional field that is zero has its default, and durations must be
// whole milliseconds.
//
// A server that has never run needs an initial membership: set Voters, call Bootstrap on its
// storage, or set Join. ProfileLab always needs Voters.
type Config struct {
	// ID identifies this server. It must never be reused for another server.
	ID uint64
	// Voters lists the IDs of all servers, including this one, for a cluster whose membership never
	// changes. Leave it empty for a cluster whose membership can change. The server then reads the
	// membership from its storage (see Bootstrap), or gets it from a leader (see Join).
	Voters []uint64
	// Join, if true, lets a new server start with an empty storage and no membership. The server then
	// waits until the leader of an existing cluster adds it, which Node.Join can request.
	Join bool
	// Profile selects a preset of Raft extensions and default timeouts. The default is
	// ProfileService. Use ProfileLab only if the program cannot accept log entries without a command,
	// such as a new leader's no-op entry.
	Profile Profile
	// Seed is the seed of the random election timeouts. 0 picks a random seed.
	Seed uint64

	// Election timeouts are uniform in [ElectionTimeoutMin, ElectionTimeoutMax). Set both or
	// neither.
	ElectionTimeoutMin, ElectionTimeoutMax time.Duration
	// HeartbeatInterval is the longest time for which a leader sends nothing to a follower.
	HeartbeatInterval time.Duration
	// CoalesceDelay is how long the leader may hold back new entries while an earlier AppendEntries
	// is in flight, so that a burst of commands shares messages and writes.
	CoalesceDelay time.Duration

	// MaxInflight limits the AppendEntries requests with entries that are in flight to one
	// follower.
	MaxInflight int
	// MaxAppendBytes limits the size of the entries in one AppendEntries. A single entry that is
	// larger is still sent.
	MaxAppendBytes int
	// SnapshotChunkBytes limits the size of the snapshot chunk in one InstallSnapshot.
	SnapshotChunkBytes int

	// SnapshotDir is a directory in which snapshots are stored as files, so that they can be larger
	// than memory. It is created if it does not exist, and no other node may use it. With it, the
	// FSM must implement Saver, the Transport must implement Fetcher, and Node.Snapshot is not
	// used. Set it on all servers of a cluster from their first start, or on none.
	SnapshotDir string
	// SnapshotBytes is the size of the log at which the node takes a snapshot; 64 MiB if 0.
	//
	// If the state machine is a DurableFSM, the node compacts the log at this size without writing a
	// snapshot. A leader postpones that compaction while a reachable follower still needs the
	// entries, but only until the log has grown to four times this size.
	SnapshotBytes uint64
	// LogTailBytes is how many bytes of the newest compacted entries stay in memory after a snapshot.
	// A leader can then send entries instead of the snapshot to a follower that is slightly behind.
	// Each entry counts as its length plus 32 bytes. If the field is 0, no entries are kept, except
	// that with a DurableFSM the default is a quarter of SnapshotBytes.
	LogTailBytes int

	// ReadLease lets a leader serve Read under a lease, which lasts most of an election timeout,
	// without contacting the other servers. It needs bounded clock drift: no clock may run 10%
	// faster than another, or pause, as a virtual machine's clock can. Set the same value on all
	// servers.
	ReadLease bool

	// NoSnapshotRestoreOnStart skips FSM.Restore for the snapshot that New loads from storage. It
	// is for a service that has already loaded that snapshot itself.
	NoSnapshotRestoreOnStart bool

	// WholeState, if true, makes the node pass its entire persistent state to every Storage.Save,
	// instead of only the changes. It is for a Storage that cannot append. The state is passed as two
	// byte strings, Change.WholeState and Change.WholeSnapshot. The node then keeps a second copy of
	// its log in memory.
	WholeState bool

	// Trace, if not nil, records the node's events: timeouts, votes, changes of role and log,
	// commits, writes to storage, and deliveries to the FSM. The trace numbers the servers from 0,
	// in ascending order of Voters. The nodes of a process may share a recorder, and the node does
	// not close it. Tracing adds a few percent to the cost of a commit; nil adds nothing.
	Trace *trace.Recorder
	// TraceGroup is a number that is recorded with this node's events in Trace. Give each cluster its
	// own number if several clusters share one recorder.
	TraceGroup uint16

	// Logger gets errors and warnings and, with ProfileService, changes of leadership and
	// membership at level Info. A slow handler does not delay the node, but Close waits for it.
	// nil is slog.Default().
	Logger *slog.Logger

	// MaxBacklogBytes limits the total size of the commands that this server has accepted as leader
	// and not yet applied. Each command counts as its length plus 32 bytes. Once the limit is
	// reached, Propose and Start return ErrOverloaded, so it is exceeded by at most one command. The
	// default is 256 MiB. With ProfileLab there is no limit, and the field must be 0.
	MaxBacklogBytes uint64

	// ForwardProposals, if true, lets Propose succeed on a follower or learner. That server forwards
	// the command to the leader, waits until it has applied the command itself, and returns the
	// result of its own FSM. The leader does not need this option. MaxBacklogBytes also limits the
	// commands that this server has waiting to be forwarded or applied. The option needs
	// ProfileService.
	ForwardProposals bool

	// AcceptJoins, if true, lets this server, while it is the leader, add the servers that call
	// Node.Join. Set it on all members. Any server whose connection the Transport accepts can then
	// become a voter and receive the replicated data.
	AcceptJoins bool

	// MaxInflightBytes limits the bytes of entries and snapshot chunks that the leader has sent to
	// one follower and that are not acknowledged yet. The last request may exceed the limit. The
	// default is 16 MiB.
	//
	// With ProfileService the leader lowers the limit by itself on a slow link, to the bytes that the
	// link can transfer in a few round trips plus a tenth of ElectionTimeoutMin.
	MaxInflightBytes int
}

// Validate checks the configuration. Its error is an ErrConfig that says what is wrong.
func (c Config) Validate() error {
	config, err := c.core()
	if err != nil {
		return err
	}
	// The core knows the defaults, and so it alone can judge.
	node, err := core.Make(config, &core.Stored{}, 0)
	if err != nil {
		return makeError(err)
	}
	node.Free()
	return nil
}

const (
	defaultSnapshotBytes   = 64 << 20
	defaultBacklogBytes    = 256 << 20
	defaultElectionTimeout = 2 * time.Second
	defaultHeartbeat       = 100 * time.Millisecond
)

// settings are the parts of a Config that a running node needs. They never change, so reading
// them needs no lock.
type settings struct {
	isService          bool // ProfileService
	isFixed            bool // the members never change
	forwards           bool // Config.ForwardProposals
	acceptsJoins       bool
	probesStorage      bool   // an idle leader checks that storage still writes
	snapshotBytes      uint64 // the log size that triggers a snapshot
	backlogBytesMax    uint64
	electionTimeout    time.Duration // the longest one
	electionTimeoutMin time.Duration
	heartbeat          time.Duration // 0 with ProfileLab, whose timers are not aligned
}

func (c *Config) settings() settings {
	s := settings{
		isService:          c.Profile == ProfileService,
		isFixed:            len(c.Voters) > 0,
		forwards:           c.ForwardProposals,
		acceptsJoins:       c.AcceptJoins,
		snapshotBytes:      cmp.Or(c.SnapshotBytes, defaultSnapshotBytes),
		backlogBytesMax:    math.MaxUint64,
		electionTimeout:    cmp.Or(c.ElectionTimeoutMax, defaultElectionTimeout),
		electionTimeoutMin: cmp.Or(c.ElectionTimeoutMin, defaultElectionTimeout/2),
	}
	if s.isService {
		s.probesStorage = !c.WholeState
		s.backlogBytesMax = cmp.Or(c.MaxBacklogBytes, defaultBacklogBytes)
		s.heartbeat = cmp.Or(c.HeartbeatInterval, defaultHeartbeat)
	}
	return s
}

// checkMembers refuses a server that could only wait for ever.
func (c *Config) checkMembers(stored *Stored) error {
	isNew := stored.Term == 0 && len(stored.WholeState) == 0
	if isNew && len(c.Voters) == 0 && !c.Join {
		return fmt.Errorf("%w: no initial membership: set Config.Voters, call Bootstrap, or set Config.Join", ErrConfig)
	}
	if c.Join || stored.Term != 1 || len(stored.Entries) != 1 || !stored.Entries[0].Change {
		return nil
	}
	founding, err := core.DecodeChange(stored.Entries[0].Data)
	if err == nil && founding.Transition != core.Carrier && !slices.ContainsFunc(founding.Steps, func(s core.ChangeStep) bool { return s.ID == c.ID }) {
		return fmt.Errorf("%w: Bootstrap did not name this server, %d: start it with an empty storage and Join, and add it", ErrConfig, c.ID)
	}
	return nil
}

// core translates for package core.
func (c Config) core() (core.Config, error) {
	var errs []error
	milliseconds := func(name string, d time.Duration) uint64 {
		switch {
		case d < 0:
			errs = append(errs, fmt.Errorf("%w: %s is negative (%v)", ErrConfig, name, d))
		case d%time.Millisecond != 0:
			errs = append(errs, fmt.Errorf("%w: %s (%v) is not a whole number of milliseconds", ErrConfig, name, d))
		}
		return uint64(d / time.Millisecond)
	}
	count := func(name string, n int) int {
		if n < 0 || int64(n) > 1<<31 {
			errs = append(errs, fmt.Errorf("%w: %s is %d, it must be between 0, the default, and 2^31", ErrConfig, name, n))
		}
		return n
	}
	if c.Profile != ProfileService && c.Profile != ProfileLab {
		errs = append(errs, fmt.Errorf("%w: Profile is %d, which is neither ProfileService nor ProfileLab", ErrConfig, c.Profile))
	}
	if (c.ElectionTimeoutMin == 0) != (c.ElectionTimeoutMax == 0) {
		errs = append(errs, fmt.Errorf("%w: give both ElectionTimeoutMin and ElectionTimeoutMax or none", ErrConfig))
	}
	if c.Profile == ProfileLab && len(c.Voters) == 0 {
		errs = append(errs, fmt.Errorf("%w: Voters is empty: name every server of the cluster, this one included", ErrConfig))
	}
	if c.Profile == ProfileLab && c.SnapshotDir != "" {
		errs = append(errs, fmt.Errorf("%w: ProfileLab has no snapshots in files: leave SnapshotDir empty", ErrConfig))
	}
	if c.Profile == ProfileLab && c.MaxBacklogBytes != 0 {
		errs = append(errs, fmt.Errorf("%w: ProfileLab does not bound the backlog: leave MaxBacklogBytes 0", ErrConfig))
	}
	if c.Profile == ProfileLab && c.ForwardProposals {
		errs = append(errs, fmt.Errorf("%w: ForwardProposals needs ProfileService", ErrConfig))
	}
	if len(c.Voters) > 0 && !slices.Contains(c.Voters, c.ID) {
		errs = append(errs, fmt.Errorf("%w: Voters does not name this server, %d", ErrConfig, c.ID))
	}
	config := core.Config{
		ID:                   c.ID,
		Voters:               c.Voters,
		Seed:                 c.Seed,
		Service:              c.Profile == ProfileService,
		MaxInflight:          uint32(count("MaxInflight", c.MaxInflight)),
		ElectionTimeoutMSMin: milliseconds("ElectionTimeoutMin", c.ElectionTimeoutMin),
		ElectionTimeoutMSMax: milliseconds("ElectionTimeoutMax", c.ElectionTimeoutMax),
		HeartbeatIntervalMS:  milliseconds("HeartbeatInterval", c.HeartbeatInterval),
		CoalesceMS:           milliseconds("CoalesceDelay", c.CoalesceDelay),
		MaxAppendBytes:       uint(count("MaxAppendBytes", c.MaxAppendBytes)),
		MaxInflightBytes:     uint(count("MaxInflightBytes", c.MaxInflightBytes)),
		LogTailBytes:         uint(count("LogTailBytes", c.LogTailBytes)),
		SnapshotChunkBytes:   uint(count("SnapshotChunkBytes", c.SnapshotChunkBytes)),
		Trace:                c.Trace != nil,
		WholeState:           c.WholeState,
		SnapshotsByReference: c.SnapshotDir != "",
		ReadLease:            c.ReadLease,
	}
	for config.Seed == 0 {
		config.Seed = rand.Uint64()
	}
	for config.Service && config.StorageID == 0 {
		config.StorageID = rand.Uint64() // not from Seed, which may be the same after the storage was lost
	}
	return config, errors.Join(errs...)
}
