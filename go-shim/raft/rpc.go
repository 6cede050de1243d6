package raft

import (
	"errors"
	"fmt"
	"time"

	"pontoon.dev/go-shim/internal/core"
	"pontoon.dev/go-shim/internal/forward"
)

// requestsMax bounds the requests that wait for storage. A server with a hung disk rejects
// further ones, so its leader sees that it is unreachable.
const requestsMax = 256

var (
	errBusy       = errors.New("raft: too many requests wait for storage")
	errNotRequest = fmt.Errorf("%w: it is a reply", ErrBadRequest)
)

// requests are the Handle calls that wait for their replies.
type requests struct {
	lastID  uint64
	waiting map[uint64]*request
	// hasRejectedEntries is true from when the full log rejects entries until noteTakenRequest resets it.
	hasRejectedEntries bool
	// Meanwhile, leaderCommit is the highest commit index in a request, first seen at leaderCommitAt.
	leaderCommit   uint64
	leaderCommitAt time.Duration
	// Until neededUntil, no snapshot is deferred: see askWhetherNeeded.
	neededUntil time.Duration
	isAsking    bool
	// The log lacks missedIndex because of such a rejection, of the leader of missedTerm.
	missedIndex, missedTerm uint64
}

// request is one Handle call.
type request struct {
	message []byte
	reply   []byte
	err     error
	done    chan struct{} // closed when reply or err is set; nil while Handle does not wait
	isDone  bool
}

// complete gives a waiting Handle call its result.
func (rs *requests) complete(id uint64, reply []byte, err error) {
	req := rs.waiting[id]
	if req == nil {
		return
	}
	delete(rs.waiting, id)
	req.isDone, req.reply, req.err = true, reply, err
	if req.done != nil {
		close(req.done)
	}
}

// Handle processes a request that the transport has received from another server, and returns the
// reply to send back. It returns only when the state changes that the reply acknowledges are
// durable. After an error there is no reply. ErrBadRequest means that the bytes are not a valid
// request. Other errors mean that the node has stopped, that 256 requests are already waiting for
// storage, that the log is full or has lost its files, or that a snapshot cannot be taken in now.
// Handle does not retain the request, and the caller owns the reply.
func (n *Node) Handle(request []byte) (reply []byte, err error) {
	return n.handleInOrder(request, func() {})
}

// handleInOrder calls admitted before it waits for anything but the lock.
func (n *Node) handleInOrder(request []byte, admitted func()) (reply []byte, err error) {
	if forward.IsMessage(request) || isHello(request) {
		admitted()
		return n.handleExchange(request)
	}
	envelope, request := openEnvelope(request)
	if envelope.isFile && n.files == nil {
		admitted()
		n.delayAfterFailedFetch(errForm)
		return nil, errForm
	}
	reply, err = n.handle(request, nil, admitted)
	if err == errSnapshotDeferred {
		n.askWhetherNeeded()
	}
	if err != core.ErrSnapshot {
		return reply, err
	}
	announced, err := decodeAnnouncement(envelope, request)
	if err == nil && n.files == nil {
		err = errForm
	}
	if err != nil {
		n.delayAfterFailedFetch(err)
		return nil, err
	}
	fetched, err := n.fetch(announced)
	if err != nil {
		return nil, err
	}
	return n.handle(request, fetched, admitted)
}

// handle passes a request to the core and waits for the reply. If the request announces a
// snapshot, fetched is the download that has completed for it, or nil.
//
// This is the one inline fast path. If the writer of a follower is idle, the caller writes the one
// batch that holds its reply. It would wait for that write anyway, and it saves two goroutine
// switches: without it, BenchmarkPropose1 takes about a sixth more CPU time.
func (n *Node) handle(message []byte, fetched *download, admitted func()) ([]byte, error) {
	req := &request{message: message}
	n.mu.Lock()
	b, err := n.replica.receive(req, fetched)
	n.mu.Unlock()
	admitted()
	if err != nil {
		return nil, err
	}
	if b != nil {
		n.writeBatch(b)
	}
	n.mu.Lock()
	if !req.isDone {
		req.done = make(chan struct{})
	}
	n.mu.Unlock()
	if req.done != nil {
		<-req.done
	}
	return req.reply, req.err
}

// receive passes a request to the core. It returns the batch that the caller must write, or nil.
func (r *replica) receive(req *request, fetched *download) (*batch, error) {
	if r.err != nil {
		return nil, r.err
	}
	rs := &r.requests
	if len(rs.waiting) >= requestsMax {
		return nil, errBusy
	}
	if err := r.checkIntake(req.message); err != nil {
		return nil, err
	}
	if fetched != nil && fetched != r.downloads.current { // its file may be gone
		return nil, errDownloadEnded
	}
	rs.lastID++
	var step core.Step
	var err error
	if fetched != nil {
		step, err = r.core.ReceiveSnapshot(r.now(), rs.lastID, req.message, &fetched.snapshot)
	} else {
		step, err = r.core.Receive(r.now(), rs.lastID, req.message)
	}
	switch {
	case err == nil:
	case err == core.ErrSnapshot:
		return nil, err
	case errors.Is(err, core.ErrConfig): // it cannot follow this leader until it restarts with Config.Voters
		r.stop(makeError(err))
		return nil, r.err
	case fatal(err):
		return nil, r.fail(err)
	default:
		return nil, fmt.Errorf("%w: %w", ErrBadRequest, err)
	}
	r.counters.Received++
	rs.waiting[rs.lastID] = req
	r.record(step)
	r.refresh()
	if r.state.Role == core.Follower {
		r.alignCheck()
		if b := r.takeBatch(); b != nil {
			return b, nil
		}
	}
	r.writer.isUrgent = true
	r.schedule()
	r.rejectStrayReplies()
	return nil, nil
}

// rejectStrayReplies fails the Handle calls that were given a reply instead of a request. The
// core accepts those and has no reply to them. They show when the core has no more work, because
// only a ReadIndex request waits longer than that.
func (r *replica) rejectStrayReplies() {
	if len(r.requests.waiting) == 0 || r.writer.hasWork || r.writer.isBusy {
		return
	}
	for id, req := range r.requests.waiting {
		if info, err := core.Describe(req.message); err != nil || info.IsReply {
			r.requests.complete(id, nil, errNotRequest)
		}
	}
}
