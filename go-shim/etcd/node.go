package etcd

import (
	"context"
	"fmt"
	"runtime"
	"runtime/debug"
	"sync"

	pb "go.etcd.io/raft/v3/raftpb"
)

// Node is one server of a Raft cluster, with the API of raft.Node in go.etcd.io/raft/v3. It is safe
// for concurrent use. A method that gets an ended context does nothing. A panic inside the node, for
// example after an error from Storage, ends the process even if the caller recovers.
type Node interface {
	// Tick advances the node's clock by one tick.
	Tick()
	// Campaign starts an election now.
	Campaign(ctx context.Context) error
	// Propose proposes a command for the log; a follower forwards it to the leader. It waits until a
	// leader is known. The command may be lost even if Propose returns nil.
	Propose(ctx context.Context, data []byte) error
	// ProposeConfChange proposes a membership change; a follower forwards it to the leader. By
	// default, the leader drops it if the previous change is unfinished: see
	// Config.DisableConfChangeValidation.
	ProposeConfChange(ctx context.Context, cc pb.ConfChangeI) error
	// Step passes a message that was received from another server to the node.
	Step(ctx context.Context, msg Message) error
	// Ready returns the channel on which the node delivers work to the application: state to store,
	// messages to send and entries to apply. Call Advance after handling each Ready value.
	Ready() <-chan Ready
	// Advance tells the node that the application has stored and sent everything in the last Ready,
	// so that the node can deliver the next one. The application may still be applying the entries.
	//
	// Call ApplyConfChange before Advance, though. As in raft/v3, a server that is two membership
	// changes behind can otherwise be elected by the old members, and acknowledged writes can be lost.
	Advance()
	// ApplyConfChange puts a committed membership change into effect, and returns the new membership.
	// The application calls it when it applies the change's log entry. To reject the change, the
	// application can either skip the call, or pass the change with every NodeID field set to 0.
	ApplyConfChange(cc pb.ConfChangeI) *pb.ConfState
	// TransferLeadership asks the current leader to transfer leadership to the server whose ID is
	// transferee. The second argument (the current leader's ID) is ignored.
	TransferLeadership(ctx context.Context, lead, transferee uint64)
	// ForgetLeader makes a follower forget its leader, so that it can vote for another server
	// immediately. Normally a follower rejects vote requests for one election timeout after each
	// message from its leader. ForgetLeader has no effect with ReadOnlyLeaseBased.
	ForgetLeader(ctx context.Context) error
	// ReadIndex requests the index up to which the log must be applied for a linearizable read. The
	// result arrives in Ready.ReadStates, unless a message is lost or there is no leader.
	ReadIndex(ctx context.Context, rctx []byte) error
	// Status returns the server's current Raft state, its membership and, on a leader, each member's
	// replication progress.
	Status() Status
	// ReportUnreachable tells the node that the application could not send the last message to server
	// id.
	ReportUnreachable(id uint64)
	// ReportSnapshot tells the node whether the application succeeded in sending a snapshot (a
	// MsgSnap message) to server id.
	ReportSnapshot(id uint64, status SnapshotStatus)
	// Stop stops the node.
	Stop()
}

// StartNode starts a server of a new cluster whose initial members are peers. If c.Storage shows
// that the server has run before, peers is ignored and the server continues from the stored state.
func StartNode(c *Config, peers []Peer) Node {
	if len(peers) == 0 {
		panic("no peers are given: use RestartNode")
	}
	return start(c, func(raw *RawNode) {
		if err := raw.Bootstrap(peers); err != nil {
			c.Logger.Warningf("%x: Bootstrap was skipped: %v", c.ID, err)
		}
	})
}

// RestartNode starts a node from the state in c.Storage. Also use it, with an empty Storage, to
// start a new server that joins an existing cluster.
func RestartNode(c *Config) Node {
	return start(c, func(*RawNode) {})
}

// start panics where etcd's Raft does.
func start(c *Config, begin func(*RawNode)) Node {
	raw, err := NewRawNode(c)
	if err != nil {
		panic(err)
	}
	begin(raw)
	n := &node{raw: raw, ready: make(chan Ready, 1), changed: make(chan struct{}), done: make(chan struct{})}
	_ = n.do(func(*RawNode) error { return nil }) // offers the first Ready
	return n
}

// node is a RawNode with a lock. Whoever makes it ready puts the Ready into the channel.
type node struct {
	mu          sync.Mutex
	raw         *RawNode
	ready       chan Ready
	several     bool          // the latest proposals came together: there are several clients
	isGathering bool          // a proposal waits in gather
	done        chan struct{} // closed by Stop
	seen        situation
	changed     chan struct{} // closed, and replaced, when the situation changes
}

// situation is what decides whether a proposal is possible.
type situation struct {
	lead, commit uint64
}

// do changes the node by an input, and offers the program what it causes.
func (n *node) do(input func(*RawNode) error) error { return n.take(input, n.offer) }

// doWith is do for a method with a context. It rejects the input if the context has ended.
func (n *node) doWith(ctx context.Context, input func(*RawNode) error) error {
	if err := ctx.Err(); err != nil {
		return err
	}
	return n.do(input)
}

// take calls both functions with the lock.
func (n *node) take(input func(*RawNode) error, offer func()) error {
	n.mu.Lock()
	defer n.mu.Unlock()
	defer crashOnPanic()
	if n.isStopped() {
		return ErrStopped
	}
	err := input(n.raw)
	offer()
	return err
}

// crashOnPanic makes a panic end the process, as one in raft/v3's own goroutine does. The caller may
// be a request handler that recovers, which would leave a node that looks alive and does nothing.
func crashOnPanic() {
	if cause := recover(); cause != nil {
		go panic(fmt.Sprintf("%v\n\n%s", cause, debug.Stack()))
		select {}
	}
}

func (n *node) isStopped() bool {
	select {
	case <-n.done:
		return true
	default:
		return false
	}
}

// gather is offer for a proposal. Others that are on their way share the Ready, because each
// costs the program a sync.
func (n *node) gather() {
	if n.isGathering || !n.raw.HasReady() {
		return
	}
	n.isGathering = true
	n.yield()
	n.isGathering = false
	if !n.isStopped() {
		n.offer()
	}
}

// yield lets other goroutines run, if they are likely to bring proposals: a single client
// would only wait longer. It is called with the lock.
func (n *node) yield() {
	if n.several {
		n.mu.Unlock()
		runtime.Gosched()
		n.mu.Lock()
	}
}

// offer is called with the lock.
func (n *node) offer() {
	rn := n.raw
	if now := (situation{rn.lead(), rn.state.CommitIndex}); now != n.seen {
		if now.lead != n.seen.lead {
			rn.config.Logger.Infof("%x: the leader of term %d is %x, previously %x", rn.config.ID, rn.state.Term, now.lead, n.seen.lead)
		}
		n.seen = now
		close(n.changed)
		n.changed = make(chan struct{})
	}
	if rn.HasReady() {
		rd := rn.Ready()
		if len(rd.Entries) > 0 {
			n.several = len(rd.Entries) > 1
		}
		n.ready <- rd // there is room: the program is done with the last one
	}
}

func (n *node) Ready() <-chan Ready { return n.ready }

func (n *node) Advance() {
	n.mu.Lock()
	n.yield()
	n.mu.Unlock()
	_ = n.do(func(rn *RawNode) error {
		if rn.isOut && len(n.ready) == 0 {
			rn.advance()
		}
		return nil
	})
}

// propose waits until the proposal is possible.
func (n *node) propose(ctx context.Context, entries []Entry) error {
	if err := ctx.Err(); err != nil {
		return err
	}
	for {
		var changed chan struct{}
		err := n.take(func(rn *RawNode) error {
			changed = n.changed
			return rn.propose(entries)
		}, n.gather)
		if err != errNoLeader {
			return err
		}
		select {
		case <-changed:
		case <-ctx.Done():
			return ctx.Err()
		case <-n.done:
			return ErrStopped
		}
	}
}

func (n *node) Propose(ctx context.Context, data []byte) error {
	return n.propose(ctx, proposal(data))
}

func (n *node) ProposeConfChange(ctx context.Context, cc pb.ConfChangeI) error {
	entries, err := changeProposal(cc)
	if err != nil {
		return err
	}
	return n.propose(ctx, entries)
}

// Step returns only the errors of the context and of Stop. A message that cannot be used is logged
// and counts as lost.
func (n *node) Step(ctx context.Context, wire Message) error {
	m, err := readMessage(wire)
	if err != nil {
		return err
	}
	if m.typ == pb.MsgProp && len(m.entries) > 0 && readEntry(m.entries[0]).typ == pb.EntryNormal {
		err = n.propose(ctx, m.entries)
	} else {
		err = n.doWith(ctx, func(rn *RawNode) error { return rn.stepMessage(&m) })
	}
	if err == ErrStopped || err == ctx.Err() {
		return err
	}
	return nil
}

func (n *node) Tick() {
	_ = n.do(func(rn *RawNode) error { rn.Tick(); return nil })
}

func (n *node) Campaign(ctx context.Context) error { return n.doWith(ctx, (*RawNode).Campaign) }

func (n *node) ForgetLeader(ctx context.Context) error { return n.doWith(ctx, (*RawNode).ForgetLeader) }

func (n *node) ReadIndex(ctx context.Context, rctx []byte) error {
	return n.doWith(ctx, func(rn *RawNode) error { rn.ReadIndex(rctx); return nil })
}

func (n *node) TransferLeadership(ctx context.Context, _, transferee uint64) {
	_ = n.doWith(ctx, func(rn *RawNode) error { rn.TransferLeader(transferee); return nil })
}

func (n *node) ReportUnreachable(id uint64) {
	_ = n.do(func(rn *RawNode) error { rn.ReportUnreachable(id); return nil })
}

func (n *node) ReportSnapshot(id uint64, status SnapshotStatus) {
	_ = n.do(func(rn *RawNode) error { rn.ReportSnapshot(id, status); return nil })
}

func (n *node) ApplyConfChange(cc pb.ConfChangeI) *pb.ConfState {
	state := &pb.ConfState{}
	_ = n.do(func(rn *RawNode) error { state = rn.ApplyConfChange(cc); return nil })
	return state
}

func (n *node) Status() (status Status) {
	_ = n.do(func(rn *RawNode) error { status = rn.Status(); return nil })
	return status
}

func (n *node) Stop() {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.isStopped() {
		return
	}
	close(n.done)
	select {
	case <-n.ready: // nobody is to work on it any more
	default:
	}
	n.raw.core.Free()
}
