package etcd

import (
	"errors"
	"fmt"
	"math"

	"pontoon.dev/go-shim/internal/core"
)

// Config configures a node. Times are measured in calls of Tick.
type Config struct {
	// ID is this server's ID. It must not be 0.
	ID uint64
	// ElectionTick is the shortest election timeout, as a number of calls of Tick. Each timeout is
	// chosen at random, from ElectionTick to just under twice that.
	ElectionTick int
	// HeartbeatTick is the interval between a leader's heartbeats, as a number of calls of Tick.
	HeartbeatTick int
	// Storage gives the node read access to the log, snapshot and hard state that the application has
	// persisted, both before a restart and while the node runs.
	Storage Storage
	// Applied is the last index that the program has applied. Entries up to there are not delivered
	// again.
	Applied uint64
	// AsyncStorageWrites is an option of etcd's Raft that Pontoon does not support. It must be false.
	AsyncStorageWrites bool
	// MaxSizePerMsg limits the bytes of entries in one message. A single entry may exceed it.
	MaxSizePerMsg uint64
	// MaxCommittedSizePerReady limits the bytes of the entries in one Ready.CommittedEntries. A
	// single entry may exceed it. If it is 0, the value of MaxSizePerMsg is used.
	MaxCommittedSizePerReady uint64
	// MaxUncommittedEntriesSize limits the total bytes of uncommitted proposals at a leader. The
	// leader drops a proposal that would exceed the limit, unless it has no other uncommitted
	// proposal. 0 means no limit.
	MaxUncommittedEntriesSize uint64
	// MaxInflightMsgs limits the messages with entries that are in flight to one server.
	MaxInflightMsgs int
	// MaxInflightBytes limits the bytes of entries that are in flight to one server. The leader stops
	// sending once the limit is reached, so it can exceed the limit by up to one message. 0 means no
	// limit.
	MaxInflightBytes uint64
	// CheckQuorum cannot be turned off in Pontoon: a leader always steps down when it loses contact
	// with a majority. If the field is false, the node logs a warning at startup.
	CheckQuorum bool
	// PreVote cannot be turned off in Pontoon: a server always checks that it could win before it
	// starts an election. If the field is false, the node logs a warning at startup.
	PreVote bool
	// ReadOnlyOption selects how a leader confirms its leadership before it replies to ReadIndex.
	ReadOnlyOption ReadOnlyOption
	// Logger receives the node's log messages. It must be set.
	Logger Logger
	// DisableProposalForwarding makes a follower drop proposals instead of forwarding them to the
	// leader.
	DisableProposalForwarding bool
	// DisableConfChangeValidation decides what a leader does with a membership change that is
	// proposed while an earlier one is unfinished. If it is true, the leader queues the new change;
	// if it is false, the leader drops it.
	DisableConfChangeValidation bool
	// StepDownOnRemoval cannot be turned off in Pontoon: a leader always steps down when it is
	// removed from the voters. If the field is false, the node logs a notice at startup.
	StepDownOnRemoval bool
	// TraceLogger is ignored. It exists for compatibility with go.etcd.io/raft/v3, which also ignores
	// it unless it is built with the tag with_tla.
	TraceLogger any
}

// ReadOnlyOption is the way in which a leader confirms its leadership for a read.
type ReadOnlyOption int

const (
	// ReadOnlySafe confirms leadership with a majority of the servers.
	ReadOnlySafe ReadOnlyOption = iota
	// ReadOnlyLeaseBased lets a leader serve a read without a round of messages if a majority has
	// replied to it recently, because those servers will not yet vote for another leader. This is
	// safe only if no server calls Tick 10% faster than another, or pauses. It requires
	// Config.CheckQuorum.
	//
	// A lease lasts for 90% of ElectionTick - 2*HeartbeatTick, because servers tick at different
	// moments. Without a lease, a read is confirmed as with ReadOnlySafe.
	//
	// To lower ElectionTick or leave this option, keep the server stopped for its old election timeout.
	ReadOnlyLeaseBased
)

// Storage gives read access to the state that the program has stored. raft.MemoryStorage implements
// it.
type Storage interface {
	InitialState() (HardState, ConfState, error)
	// Entries returns consecutive log entries with indexes in [lo, hi), starting at lo. It may stop
	// early, and does so to keep their total size within maxSize bytes, but returns at least one entry.
	Entries(lo, hi, maxSize uint64) ([]Entry, error)
	Term(i uint64) (uint64, error)
	LastIndex() (uint64, error)
	FirstIndex() (uint64, error)
	Snapshot() (Snapshot, error)
}

// Logger receives a node's log messages.
type Logger interface {
	Debug(v ...any)
	Debugf(format string, v ...any)
	Error(v ...any)
	Errorf(format string, v ...any)
	Info(v ...any)
	Infof(format string, v ...any)
	Warning(v ...any)
	Warningf(format string, v ...any)
	Fatal(v ...any)
	Fatalf(format string, v ...any)
	Panic(v ...any)
	Panicf(format string, v ...any)
}

func (c *Config) validate() error {
	switch {
	case c.ID == None || c.ID >= LocalApplyThread:
		return errors.New("Config.ID is 0 or reserved: use a server ID from 1 on")
	case c.HeartbeatTick <= 0:
		return errors.New("Config.HeartbeatTick must be greater than 0")
	case c.ElectionTick <= c.HeartbeatTick:
		return errors.New("Config.ElectionTick must be greater than HeartbeatTick")
	case c.Storage == nil || c.Logger == nil:
		return errors.New("Config.Storage and Config.Logger must be set")
	case c.MaxInflightMsgs <= 0:
		return errors.New("Config.MaxInflightMsgs must be greater than 0")
	case c.MaxInflightBytes > 0 && c.MaxInflightBytes < c.MaxSizePerMsg:
		return fmt.Errorf("Config.MaxInflightBytes (%d) must be 0 or at least MaxSizePerMsg (%d)", c.MaxInflightBytes, c.MaxSizePerMsg)
	case c.ReadOnlyOption != ReadOnlySafe && c.ReadOnlyOption != ReadOnlyLeaseBased:
		return fmt.Errorf("Config.ReadOnlyOption is %d: use ReadOnlySafe or ReadOnlyLeaseBased", c.ReadOnlyOption)
	case c.ReadOnlyOption == ReadOnlyLeaseBased && !c.CheckQuorum:
		return errors.New("Config.CheckQuorum must be true with ReadOnlyLeaseBased")
	case c.AsyncStorageWrites:
		return errors.New("Config.AsyncStorageWrites is not supported by Pontoon's Raft: set it to false, and call Advance")
	}
	return nil
}

// logOverrides reports the options that cannot be turned off. They are off by default, so rejecting
// them would reject most programs.
func (c *Config) logOverrides() {
	const text = "%x: Config.%s is false, but it is always on in Pontoon's Raft"
	if !c.PreVote {
		c.Logger.Warningf(text, c.ID, "PreVote")
	}
	if !c.CheckQuorum {
		c.Logger.Warningf(text, c.ID, "CheckQuorum")
	}
	if !c.StepDownOnRemoval { // raft/v3 announces the same for itself, and etcd leaves it false
		c.Logger.Infof(text, c.ID, "StepDownOnRemoval")
	}
}

// tickMS is how long a tick is for the core: etcd's default. Programs do not say how long
// theirs is.
const tickMS = 100

// electionMS is the shortest election timeout on the core's clock.
func (c *Config) electionMS() uint64 { return uint64(c.ElectionTick) * tickMS }

// core is the configuration for the core, whose clock stands still between two ticks.
func (c *Config) core(voters []uint64) core.Config {
	election := c.electionMS()
	return core.Config{
		ID:                   c.ID,
		Voters:               voters,
		Seed:                 seed(),
		Service:              true,
		MaxInflight:          uint32(min(c.MaxInflightMsgs, math.MaxInt32)),
		ElectionTimeoutMSMin: election,
		ElectionTimeoutMSMax: 2 * election,
		HeartbeatIntervalMS:  uint64(c.HeartbeatTick) * tickMS,
		CoalesceMS:           core.AtOnce,
		TickDriven:           true,
		MaxAppendBytes:       uint(min(max(c.MaxSizePerMsg, 1), maxEntryBytes)),
		SnapshotsByReference: true,
		Delivery:             core.DeliveryOrdered, // raft/v3 also takes a reordered MsgApp for a loss
		ReadLease:            c.ReadOnlyOption == ReadOnlyLeaseBased,
	}
}
