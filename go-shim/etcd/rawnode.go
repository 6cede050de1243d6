package etcd

import (
	"errors"
	"fmt"
	"runtime"

	pb "go.etcd.io/raft/v3/raftpb"

	"pontoon.dev/go-shim/internal/core"
	"pontoon.dev/go-shim/internal/observer"
)

// RawNode is one server's Raft. It is not safe for concurrent use: a Node is.
type RawNode struct {
	config   Config
	core     *core.Node
	observer *observer.Node
	ticks    uint64     // that have passed
	now      uint64     // the core's time in ms: the ticks, and the time skipped to start elections
	step     core.Step  // what the core waits for
	state    core.State // as of the latest input

	// What the program was last told.
	soft    SoftState
	hard    pb.HardState
	applied uint64

	term, vote  uint64             // as last stored
	founding    []pb.Entry         // for the first Ready of a new cluster
	messages    []pb.Message       // for the next Ready
	held        []pb.Message       // for the Ready after this one: what was stored with it must be durable
	received    *pb.Snapshot       // from the leader, for the next Ready
	requests    map[uint64]uint64  // the latest request to each server but for MsgSnap
	snapshots   map[uint64]carried // MsgSnaps that are being sent
	isOut       bool               // the program works on a Ready
	batch       uint64             // the core's batch in that Ready; 0 if it has none
	uncommitted uint64             // bytes of proposals
	changes     changes
	reads       reads
	catchUp     catchUp
}

// errNotYet refuses a proposal that is possible later.
var errNotYet = errors.New("not yet possible")

// NewRawNode makes a node out of what Storage holds.
func NewRawNode(config *Config) (*RawNode, error) {
	if err := config.validate(); err != nil {
		return nil, err
	}
	rn := &RawNode{config: *config, requests: map[uint64]uint64{}, snapshots: map[uint64]carried{}, reads: newReads()}
	if rn.config.MaxCommittedSizePerReady == 0 {
		rn.config.MaxCommittedSizePerReady = rn.config.MaxSizePerMsg
	}
	stored, voters, err := restored(config.Storage)
	if err != nil {
		return nil, fmt.Errorf("Config.Storage: %w", err)
	}
	rn.observer = observer.Process(config.ID)
	return rn, rn.start(stored, voters)
}

// start makes the core. Nothing up to Config.Applied is handed to the program again.
func (rn *RawNode) start(stored *core.Stored, voters []uint64) (err error) {
	config := rn.config.core(voters)
	config.Trace = rn.observer != nil
	if rn.core, err = core.Make(config, stored, rn.now); err != nil {
		return err
	}
	runtime.SetFinalizer(rn.core, (*core.Node).Free) // a RawNode has no Stop
	if rn.state, err = rn.core.State(); err != nil {
		return err
	}
	rn.observer.Made(&rn.state)
	rn.term, rn.vote = stored.Term, stored.VotedFor
	rn.applied = max(stored.Snapshot.Index, rn.config.Applied)
	rn.hard = pb.HardState{Term: stored.Term, Vote: stored.VotedFor, Commit: stored.CommitIndex}
	rn.tick()
	rn.follow()
	return nil
}

// Bootstrap founds a cluster of these members, in place of an empty Storage. Each member
// must be started with the same ones, in the same order.
func (rn *RawNode) Bootstrap(peers []Peer) error {
	last, err := rn.config.Storage.LastIndex()
	if err != nil {
		return err
	}
	if len(peers) == 0 || last != 0 {
		return errors.New("only a server with peers and an empty Storage can found a cluster")
	}
	if rn.founding, err = founding(peers); err != nil {
		return err
	}
	entries, err := toCore(rn.founding)
	if err != nil {
		return err
	}
	rn.core.Free()
	rn.changes.settled = uint64(len(entries))
	if err = rn.start(&core.Stored{Term: 1, EntriesFrom: 1, Entries: entries, CommitIndex: rn.changes.settled}, nil); err != nil {
		return err
	}
	rn.hard = pb.HardState{} // the program has stored nothing yet
	return nil
}

// took notes what the core says after an input.
func (rn *RawNode) took(step core.Step, err error) error {
	if err == nil {
		rn.step = step
		rn.observe(step.Events)
		rn.state, err = rn.core.State()
		rn.releaseDelayed()
	}
	if errors.Is(err, core.ErrPanic) {
		rn.config.Logger.Panicf("%x: Pontoon's Raft stops, so as not to lose data: %v", rn.config.ID, err)
	}
	if step.Reads {
		rn.takeReads()
	}
	return err
}

// tick tells the core the time.
func (rn *RawNode) tick() { _ = rn.took(rn.core.Tick(rn.now)) }

// Tick says that a tick has passed.
func (rn *RawNode) Tick() {
	rn.TickQuiesced()
	// An election timeout is a whole number of ticks: the core's is rounded down.
	if rn.state.Role != core.Leader && rn.step.DeadlineMS < rn.now+tickMS {
		rn.now = max(rn.now, rn.step.DeadlineMS)
	}
	rn.tick()
	rn.overdue()
	rn.proposeWaiting()
	rn.loseSnapshots()
}

// TickQuiesced is a Tick with which nothing happens before the next one.
func (rn *RawNode) TickQuiesced() {
	rn.ticks++
	rn.now += tickMS
}

// Campaign makes a server stand for election now, as if its leader were silent.
func (rn *RawNode) Campaign() error {
	if rn.state.Role != core.Leader {
		rn.now = max(rn.now, rn.step.DeadlineMS)
		rn.tick()
	}
	return nil
}

// ForgetLeader makes a follower vote for others at once, and not only when it misses its
// leader.
func (rn *RawNode) ForgetLeader() error { return rn.took(rn.core.ForgetLeader(rn.now)) }

// Propose appends a command to the log, by way of the leader.
func (rn *RawNode) Propose(data []byte) error { return dropped(rn.propose(proposal(data))) }

func proposal(data []byte) pb.Message {
	return pb.Message{Type: pb.MsgProp, Entries: []pb.Entry{{Data: data}}}
}

func dropped(err error) error {
	if err == errNotYet {
		return ErrProposalDropped
	}
	return err
}

// propose appends the message's entries to the log, or sends them on to the leader.
func (rn *RawNode) propose(m pb.Message) error {
	if rn.state.Role == core.Leader {
		for i := range m.Entries {
			if err := rn.append(&m.Entries[i]); err != nil {
				return err
			}
		}
		return nil
	}
	if !rn.state.HasLeader {
		return errNotYet
	}
	if rn.config.DisableProposalForwarding {
		return ErrProposalDropped
	}
	rn.forward(m)
	return nil
}

// append is propose on the leader.
func (rn *RawNode) append(e *pb.Entry) error {
	if e.Type != pb.EntryNormal {
		return rn.appendChange(e)
	}
	size, limit := uint64(len(e.Data)), rn.config.MaxUncommittedEntriesSize
	if limit > 0 && size > 0 && rn.uncommitted > 0 && rn.uncommitted+size > limit {
		return ErrProposalDropped
	}
	_, step, err := rn.core.Start(rn.now, e.Data)
	if err = rn.took(step, err); errors.Is(err, core.ErrNotLeader) {
		return ErrProposalDropped // another server is to lead, or nobody hears this one
	}
	if err == nil {
		rn.uncommitted += size
	}
	return err
}

// TransferLeader makes the leader hand over to another voter.
func (rn *RawNode) TransferLeader(transferee uint64) {
	if rn.state.Role != core.Leader {
		if rn.state.HasLeader {
			rn.messages = append(rn.messages, pb.Message{Type: pb.MsgTransferLeader, From: transferee, To: rn.state.Leader})
		}
		return
	}
	if err := rn.took(rn.core.Transfer(rn.now, transferee)); err != nil {
		rn.config.Logger.Warningf("%x: leadership is not transferred to %x: %v", rn.config.ID, transferee, err)
	}
}
