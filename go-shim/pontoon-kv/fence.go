package main

import (
	"errors"
	"hash/maphash"
	"os"
	"time"

	"pontoon.dev/go-shim/raft"
)

// A client repeats only the commands of a pipeline that got MOVED, CLUSTERDOWN or TRYAGAIN. Once a write has got such a
// reply, the connection therefore rejects the commands behind it too. README.md says when that ends, and why.

// holdMax is how long a connection's replies wait for a pause in its input. The connection is then closed.
const holdMax = 2 * pipelineGap

// fence is the state of a connection whose pipeline has a rejected write. The zero value lets all commands pass.
type fence struct {
	raisedAt time.Time
	cause    error // of the first rejected write
	// advice is the same for all rejected commands. A client would repeat them concurrently if it named different servers.
	advice    advice
	onlyWrite uint64    // the digest of the rejected write, if it is the only one and idempotent; otherwise 0
	heldSince time.Time // the replies wait for a pause in the input; zero if they do not
}

func (f *fence) isRaised() bool { return !f.raisedAt.IsZero() }

func (f *fence) lower() { *f = fence{} }

// noteFailure raises the fence if the client may repeat a write among the commands that have failed with err.
func (c *connection) noteFailure(err error, commands ...[][]byte) {
	f := &c.fence
	if isOutcomeUnknown(err) || errors.Is(err, errNoClusterID) {
		return
	}
	for _, args := range commands {
		switch {
		case !lookup(args[0]).has(writes | runsScript):
		case f.isRaised():
			f.onlyWrite = 0
		default:
			*f = fence{raisedAt: time.Now(), cause: err, advice: c.server.adviceFor(err), onlyWrite: idempotentDigest(args)}
		}
	}
}

// rejection is the reply to a command on the database that has failed.
func (c *connection) rejection(args [][]byte, err error) reply {
	if c.fence.isRaised() {
		return c.fence.advice.replyTo(args)
	}
	return c.server.rejection(args, err)
}

// noteNext lowers the fence if the next command is the only rejected write again. No later read can then miss it.
func (f *fence) noteNext(args [][]byte) {
	if f.onlyWrite != 0 && f.onlyWrite == idempotentDigest(args) {
		f.lower()
	}
}

var digestSeed = maphash.MakeSeed()

// idempotentDigest identifies a write that has the same effect once and twice. It returns 0 for any other command.
func idempotentDigest(args [][]byte) uint64 {
	switch lookup(args[0]).name {
	case "set", "setnx", "setex", "psetex", "mset", "del", "unlink", "once", "session":
		return maphash.Bytes(digestSeed, appendCommands(nil, [][][]byte{args}))
	}
	return 0
}

// checkFence returns the error for a command on the database that must not be executed.
func (c *connection) checkFence() error {
	f := &c.fence
	if f.isRaised() && f.heldSince.IsZero() && c.shouldEndFence() {
		f.heldSince = time.Now()
	}
	return f.cause
}

// shouldEndFence reports whether the fence's advice no longer leads to the leader, or has lasted long.
func (c *connection) shouldEndFence() bool {
	state := c.server.node.State()
	if state.Role == raft.Leader || time.Since(c.fence.raisedAt) >= timeout {
		return true
	}
	return c.server.adviceFor(notLeaderIn(state)).movedTo != c.fence.advice.movedTo
}

// readWhileHolding reads more input before the replies are sent. It returns neither input nor an error when they are
// due. A client that waits for them sends nothing, which shows that its pipeline has ended.
func (c *connection) readWhileHolding(b []byte) (int, error) {
	if time.Since(c.fence.heldSince) >= holdMax {
		c.hangUp()
		return 0, nil
	}
	c.socket.SetReadDeadline(time.Now().Add(pipelineGap))
	defer c.socket.SetReadDeadline(time.Time{})
	n, err := c.socket.Read(b)
	if errors.Is(err, os.ErrDeadlineExceeded) {
		c.fence.lower()
		return n, nil
	}
	return n, err
}
