package main

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"pontoon.dev/go-shim/raft"
)

// Transactions with WATCH wait in a queue, from which one goroutine proposes one entry at a time. Any other
// entry would make that one void, so plain writes join the queue while it has such a transaction.
// README.md says why the checks of the watched keys hold.

var (
	errWatchFailed = errors.New("a watched key has changed, or a session has ended")
	errNotProposed = fmt.Errorf("%w: earlier writes are still waiting", raft.ErrOverloaded)
	errWithdrawn   = errors.New("a write of the batch has timed out")
)

// queuedWrite is a transaction with WATCH, the effects of scripts, commands with ONCE, or plain commands.
type queuedWrite struct {
	group [][][]byte
	watch *watch        // nil for plain commands, which need no check
	done  chan struct{} // closed with isDone

	// watchQueue.mu guards these.
	isProposed bool // it is in an entry whose result is not known yet
	isDone     bool // replies and err are final, and watch belongs to its connection again
	replies    []reply
	err        error
}

type watchQueue struct {
	mu        sync.Mutex
	writes    []*queuedWrite // in the order of their arrival
	watchers  int            // how many unfinished ones have a watch
	isRunning bool           // commitQueued runs
}

// executeWatched executes commands unless a watched key has changed or this server no longer leads.
func (s *server) executeWatched(group [][][]byte, w *watch) ([]reply, error) {
	s.awaitReservation(group)
	ctx, cancel := s.progress.untilStalled()
	defer cancel()
	// The read lets a leader without a majority abort the transaction, instead of leaving its outcome unknown.
	if err := s.readAsLeader(ctx); err != nil {
		return nil, err
	}
	if err := s.checkSessions(group); err != nil {
		return nil, err
	}
	return s.executeQueued(ctx, group, w)
}

// executeQueued adds a write to the queue, and waits for its result until ctx ends.
func (s *server) executeQueued(ctx context.Context, group [][][]byte, w *watch) ([]reply, error) {
	write := &queuedWrite{group: group, watch: w, done: make(chan struct{})}
	if isFirst := s.queue.add(write); isFirst {
		go s.commitQueued()
	}
	select {
	case <-write.done:
	case <-ctx.Done():
		s.queue.withdraw(write, ctx.Err())
	}
	return write.replies, write.err
}

// commitQueued proposes entries until the queue is empty.
func (s *server) commitQueued() {
	for waiting := s.queue.next(); len(waiting) > 0; waiting = s.queue.next() {
		index, err := s.awaitWholeLog()
		switch {
		case err == nil:
			s.commitBatch(index)
		case !errors.Is(err, context.DeadlineExceeded): // each write has its own deadline
			s.queue.settle(waiting, nil, err)
		}
	}
}

// awaitWholeLog waits until this leader has applied its whole log, and returns the next index. It returns 0
// if no transaction with WATCH needs that.
func (s *server) awaitWholeLog() (index uint64, err error) {
	ctx, cancel := context.WithTimeout(context.Background(), timeout)
	defer cancel()
	for s.queue.hasWatchers() {
		state := s.node.State()
		if state.Role != raft.Leader {
			return 0, notLeaderIn(state)
		}
		if state.CommitIndex == state.LastIndex {
			return state.LastIndex + 1, s.node.WaitApplied(ctx, state.LastIndex)
		}
		if wait(s.node.Done(), time.Millisecond) {
			return 0, &raft.NotLeaderError{}
		}
	}
	return 0, nil
}

// commitBatch proposes at most one entry. Its argument is the result of awaitWholeLog.
func (s *server) commitBatch(index uint64) {
	b := s.queue.choose(s.db, index)
	if len(b.writes) == 0 {
		return
	}
	ctx, cancel := s.progress.untilStalled()
	defer cancel()
	result, err := s.propose(ctx, b.guard, b.group, func() error { return s.queue.markProposed(b.writes) })
	if !errors.Is(err, errWithdrawn) {
		s.queue.settle(b.writes, result, err)
	}
}

// add appends a write. If it is the first, the caller must start commitQueued.
func (q *watchQueue) add(write *queuedWrite) (isFirst bool) {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.writes = append(q.writes, write)
	if write.watch != nil {
		q.watchers++
	}
	isFirst = !q.isRunning
	q.isRunning = true
	return isFirst
}

func (q *watchQueue) hasWatchers() bool {
	q.mu.Lock()
	defer q.mu.Unlock()
	return q.watchers > 0
}

// next returns the unfinished writes. If there are none, commitQueued must return.
func (q *watchQueue) next() []*queuedWrite {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.writes = slices.DeleteFunc(q.writes, func(write *queuedWrite) bool { return write.isDone })
	q.isRunning = len(q.writes) > 0
	return slices.Clone(q.writes)
}

// choose aborts the transactions whose watches have failed, and returns the writes for the entry at index.
func (q *watchQueue) choose(db *database, index uint64) *batch {
	q.mu.Lock()
	defer q.mu.Unlock()
	b := newBatch(index)
	for _, write := range q.writes {
		switch {
		case write.isDone:
		case write.watch != nil && (db.hasFailed(write.watch) || db.lacksSession(write.group)):
			q.finish(write, nil, errWatchFailed)
		case b.accepts(write):
			b.add(write)
		}
	}
	return b
}

// markProposed precedes the append of an entry. It fails if a client was told that its write was not executed.
func (q *watchQueue) markProposed(writes []*queuedWrite) error {
	q.mu.Lock()
	defer q.mu.Unlock()
	if slices.ContainsFunc(writes, func(write *queuedWrite) bool { return write.isDone }) {
		return errWithdrawn
	}
	for _, write := range writes {
		write.isProposed = true
	}
	return nil
}

// settle takes the result of an entry. The writes of a void entry stay in the queue.
func (q *watchQueue) settle(writes []*queuedWrite, result any, err error) {
	q.mu.Lock()
	defer q.mu.Unlock()
	replies, isExecuted := result.([]reply)
	for _, write := range writes {
		write.isProposed = false
		if err != nil {
			q.finish(write, nil, err)
		} else if isExecuted {
			q.finish(write, replies[:len(write.group)], nil)
			replies = replies[len(write.group):]
		}
	}
}

// withdraw ends a write that has timed out. It gets the error unknown if it may still be executed.
func (q *watchQueue) withdraw(write *queuedWrite, unknown error) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if write.isProposed {
		q.finish(write, nil, unknown)
	} else {
		q.finish(write, nil, errNotProposed)
	}
}

// finish gives a write its result, unless it has one. The caller holds the lock.
func (q *watchQueue) finish(write *queuedWrite, replies []reply, err error) {
	if write.isDone {
		return
	}
	if write.watch != nil {
		q.watchers--
	}
	write.replies, write.err = replies, err
	write.isDone = true
	close(write.done)
}
