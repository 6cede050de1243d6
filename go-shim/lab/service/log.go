// Package service has what the labs put above Raft, on the Raft of a lab,
// Pontoon's or another one. Log gives that Raft the methods of a raft.Node, for
// packages such as rsm. RSM stands in for the replicated state machine that
// students write since 2025, KV for the server of the key/value service, whose
// client is package kv's.
//
// The package imports nothing of any lab: an adapter in the lab's own package,
// which labrun writes for each year, adds the lab's names and hands on what
// arrives on applyCh.
package service

import (
	"context"
	"encoding/binary"
	"fmt"
	"sync"
	"time"

	"pontoon.dev/go-shim/internal/pending"
	"pontoon.dev/go-shim/raft"
)

// Peer is what a lab's Raft can do in all years.
type Peer interface {
	Start(command interface{}) (index int, term int, leader bool)
	GetState() (term int, leader bool)
	Snapshot(index int, snapshot []byte)
}

// Options is what a lab's replica is made of.
type Options struct {
	Peer Peer
	// StateBytes is the persister's RaftStateSize; Snapshot its ReadSnapshot,
	// from before the Raft was made.
	StateBytes func() int
	Snapshot   []byte
	// MaxRaftState is the lab's maxraftstate: a limit in bytes, or -1.
	MaxRaftState int
}

// pollInterval is how often Log asks for the term while calls wait: the lab's
// Raft does not announce a new term. An election takes longer.
const pollInterval = 20 * time.Millisecond

// Log is a lab's Raft with the methods of a raft.Node that package rsm needs.
// The lab's ApplyMsg does not tell an entry's term, so every entry begins with
// the term in which it was started. Command and Install are called from one
// goroutine, the other methods from any.
type Log struct {
	options Options
	fsm     raft.FSM
	applied int
	calls   pending.Calls
	done    chan struct{}

	// mu is held while the lab's Raft starts a command, and to settle calls: an
	// entry can be applied before Start returns, and its call registered after that.
	mu      sync.Mutex
	stopped bool
	polling bool
}

// NewLog returns the log of a server. Begin comes before everything else.
func NewLog(o Options) *Log { return &Log{options: o, done: make(chan struct{})} }

// Begin names the state machine, and restores it from the persister's snapshot.
// It panics if the snapshot is not one of this package's, for the labs'
// functions have no other way to say so.
func (l *Log) Begin(fsm raft.FSM) {
	l.fsm = fsm
	if len(l.options.Snapshot) > 0 {
		l.Install(0, l.options.Snapshot)
	}
}

// Propose is raft.Node.Propose.
func (l *Log) Propose(ctx context.Context, command []byte) (raft.Result, error) {
	if err := ctx.Err(); err != nil {
		return raft.Result{}, err
	}
	call, err := l.start(command)
	if err != nil {
		return raft.Result{}, err
	}
	value, err := l.calls.Wait(ctx, call)
	return raft.Result{Index: call.Index, Term: call.Term, Value: value}, err
}

func (l *Log) start(command []byte) (*pending.Call, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.stopped {
		return nil, raft.ErrClosed
	}
	before, leader := l.options.Peer.GetState()
	if !leader {
		return nil, raft.ErrNotLeader
	}
	entry := binary.AppendUvarint(make([]byte, 0, binary.MaxVarintLen64+len(command)), uint64(before))
	index, term, leader := l.options.Peer.Start(append(entry, command...))
	if !leader {
		return nil, raft.ErrNotLeader
	}
	l.failBefore(term)
	if term != before { // the entry has the wrong term, so nobody would recognise it
		return nil, raft.ErrLeadershipLost
	}
	if !l.polling {
		l.polling = true
		time.AfterFunc(pollInterval, l.poll)
	}
	return l.calls.Add(uint64(index), uint64(term)), nil
}

func (l *Log) failBefore(term int) {
	l.calls.Fail(raft.ErrLeadershipLost, func(c *pending.Call) bool { return c.Term < uint64(term) })
}

// poll fails the calls of a leader that leads no more. It is the goroutine of a
// timer that runs while calls wait.
func (l *Log) poll() {
	l.mu.Lock()
	defer l.mu.Unlock()
	term, leader := l.options.Peer.GetState()
	if !leader {
		term++
	}
	l.failBefore(term)
	if l.polling = !l.stopped && l.calls.Len() > 0; l.polling {
		time.AfterFunc(pollInterval, l.poll)
	}
}

// State tells the size of the persisted state, and nothing else.
func (l *Log) State() raft.State { return raft.State{StateBytes: uint64(l.options.StateBytes())} }

// Snapshot gives a snapshot to the lab's Raft, behind its index: that is not
// known when a server begins from its persister.
func (l *Log) Snapshot(index uint64, data []byte) error {
	snapshot := binary.AppendUvarint(make([]byte, 0, binary.MaxVarintLen64+len(data)), index)
	l.options.Peer.Snapshot(int(index), append(snapshot, data...))
	return nil
}

// Command executes a command that was delivered, unless it was executed before.
// All servers skip a command that no Log has started.
func (l *Log) Command(index int, command interface{}) {
	if index <= l.applied || l.ended() {
		return
	}
	l.applied = index
	entry, _ := command.([]byte)
	term, used := binary.Uvarint(entry)
	var value any
	if used > 0 {
		value = l.fsm.Apply(raft.Entry{Index: uint64(index), Term: term, Command: entry[used:]})
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.calls.Applied(uint64(index), term, value, raft.ErrSuperseded)
}

// Install switches to a snapshot that was delivered, unless it is behind. It
// panics if the snapshot is none of this package's: the server could only go on
// with a wrong state.
func (l *Log) Install(index int, snapshot []byte) {
	covers, used := binary.Uvarint(snapshot)
	err := fmt.Errorf("its index is corrupt, or is not %d", index)
	if used > 0 && (index == 0 || covers == uint64(index)) {
		if covers <= uint64(l.applied) || l.ended() {
			return
		}
		err = l.fsm.Restore(raft.Snapshot{Index: covers, Data: snapshot[used:]})
	}
	if err != nil {
		panic(fmt.Sprintf("pontoon: the replicated state machine cannot install a snapshot: %v", err))
	}
	l.applied = int(covers)
	l.mu.Lock()
	defer l.mu.Unlock()
	l.calls.Fail(raft.ErrOvertaken, func(c *pending.Call) bool { return c.Index <= covers })
}

// Stop ends all waiting calls, and refuses later ones. What is delivered
// afterwards is ignored. Stop waits for nothing and may be called again.
func (l *Log) Stop() {
	l.mu.Lock()
	defer l.mu.Unlock()
	if !l.stopped {
		l.stopped = true
		close(l.done)
	}
	l.calls.Fail(raft.ErrClosed, func(*pending.Call) bool { return true })
}

// Done is closed by Stop.
func (l *Log) Done() <-chan struct{} { return l.done }

func (l *Log) ended() bool {
	select {
	case <-l.done:
		return true
	default:
		return false
	}
}
