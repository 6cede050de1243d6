package etcd

import (
	"errors"
	"fmt"
	"math"

	"pontoon.dev/go-shim/internal/core"
)

// Config says how a node is set up. Times are numbers of Ticks.
type Config struct {
	// ID is this server's number, not 0.
	ID uint64
	// ElectionTick is the shortest time without a leader after which a server stands for
	// election; the longest is nearly twice that.
	ElectionTick int
	// HeartbeatTick is how often a leader sends something to every server.
	HeartbeatTick int
	// Storage has what the program stored, before a restart and since.
	Storage Storage
	// Applied is the last index that the program has applied. Entries up to there are not
	// handed out again.
	Applied uint64
	// AsyncStorageWrites must be false.
	AsyncStorageWrites bool
	// MaxSizePerMsg is how many bytes of entries one message has, if it has more than one.
	MaxSizePerMsg uint64
	// MaxCommittedSizePerReady is the same for Ready.CommittedEntries; 0 stands for
	// MaxSizePerMsg.
	MaxCommittedSizePerReady uint64
	// MaxUncommittedEntriesSize is how many bytes of proposals a leader takes before the
	// first of them is committed; 0 is no limit. It drops what comes then.
	MaxUncommittedEntriesSize uint64
	// MaxInflightMsgs is how many messages with entries a server may leave unanswered.
	MaxInflightMsgs int
	// MaxInflightBytes is the same limit in bytes; 0 is no limit. The last message may exceed it.
	MaxInflightBytes uint64
	// CheckQuorum is always on. If this is false, the node logs a warning at start-up.
	CheckQuorum bool
	// PreVote is always on. If this is false, the node logs a warning at start-up.
	PreVote bool
	// ReadOnlyOption says how a leader makes sure that it still leads before it answers
	// ReadIndex.
	ReadOnlyOption ReadOnlyOption
	// Logger must be set.
	Logger Logger
	// DisableProposalForwarding makes followers drop proposals.
	DisableProposalForwarding bool
	// DisableConfChangeValidation makes a leader queue a membership change that follows an
	// unfinished one. Otherwise the leader drops it.
	DisableConfChangeValidation bool
	// StepDownOnRemoval is always on. If this is false, the node logs that at start-up.
	StepDownOnRemoval bool
	// TraceLogger is not called, as in raft/v3 without the build tag with_tla.
	TraceLogger any
}

// ReadOnlyOption is how a leader makes sure that it leads.
type ReadOnlyOption int

const (
	// ReadOnlySafe asks the other servers.
	ReadOnlySafe ReadOnlyOption = iota
	// ReadOnlyLeaseBased relies on the servers' ticks: after a majority has answered,
	// nobody else is elected for a while.
	ReadOnlyLeaseBased
)

// Storage is what a program keeps of the log. raft.MemoryStorage is one.
type Storage interface {
	InitialState() (HardState, ConfState, error)
	// Entries are those from lo on, before hi, up to maxSize bytes, but one at least.
	Entries(lo, hi, maxSize uint64) ([]Entry, error)
	Term(i uint64) (uint64, error)
	LastIndex() (uint64, error)
	FirstIndex() (uint64, error)
	Snapshot() (Snapshot, error)
}

// Logger is where a node says what happens.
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
		return errors.New("Config.AsyncStorageWrites is not possible on Pontoon's Raft: set it to false, and call Advance")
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
// theirs is. It matters only for the time that the core gives a long message to arrive.
const tickMS = 100

// core is the configuration for the core, whose clock stands still between two ticks.
func (c *Config) core(voters []uint64) core.Config {
	election := uint64(c.ElectionTick) * tickMS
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
		MaxAppendBytes:       uint(min(max(c.MaxSizePerMsg, 1), maxEntryBytes)),
		SnapshotsByReference: true,
		ReadLease:            c.ReadOnlyOption == ReadOnlyLeaseBased,
	}
}
