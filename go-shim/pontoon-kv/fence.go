package main

import (
	"bytes"
	"errors"
	"os"
	"slices"
	"time"

	"pontoon.dev/go-shim/pontoon-kv/internal/script"
	"pontoon.dev/go-shim/raft"
)

// A client repeats only the commands of a pipeline that got MOVED, CLUSTERDOWN or TRYAGAIN. Once a write has got such a
// reply, the connection therefore rejects the commands behind it too. README.md says when that ends, and why.

// holdMax is how long a connection's replies wait for a pause in its input. The connection is then closed.
const holdMax = 2 * pipelineGap

// holdBytes limits the replies that wait together.
const holdBytes = 1 << 20

// fence is the state of a connection whose pipeline has a rejected write. The zero value lets all commands pass.
type fence struct {
	raisedAt time.Time
	cause    error // of the first rejected write
	// advice names the same server as the reply to that write. A client repeats commands on different servers concurrently.
	advice    advice
	heldSince time.Time // the replies wait for a pause in the input; zero if they do not
}

func (f *fence) isRaised() bool { return !f.raisedAt.IsZero() }

func (f *fence) isHolding() bool { return !f.heldSince.IsZero() }

func (f *fence) lower() { *f = fence{} }

// noteFailure returns the advice for commands on the database that have failed with err. It raises the fence if the
// client may repeat a write among them.
func (c *connection) noteFailure(err error, commands ...[][]byte) advice {
	if c.fence.isRaised() {
		return c.fence.advice
	}
	first := c.server.adviceFor(err)
	mayBeRepeated := !isOutcomeUnknown(err) && !errors.Is(err, errNoClusterID)
	if mayBeRepeated && slices.ContainsFunc(commands, c.server.mayWrite) {
		c.fence = fence{raisedAt: time.Now(), cause: err, advice: first.forLaterCommands()}
	}
	return first
}

// forLaterCommands keeps only the code of an error, because its cause may have ended by then.
func (a advice) forLaterCommands() advice {
	if a.movedTo != "" {
		return a
	}
	code, _, _ := bytes.Cut(a.problem.data, []byte(" "))
	return advice{problem: failure("%s an earlier write on this connection was rejected, so this command was not executed: try again", code)}
}

// mayWrite reports false only for a command that cannot change the database on any server.
func (s *server) mayWrite(args [][]byte) bool {
	switch cmd := lookup(args[0]); cmd.name {
	case "eval":
		return !script.HasNoWritesFlag(args[1])
	case "evalsha":
		program := s.scripts.cache.Find(lower(args[1]))
		return program == nil || !program.NoWrites
	default:
		return cmd.has(writes)
	}
}

// checkFence returns the error for a command on the database that must not be executed.
func (c *connection) checkFence() error {
	f := &c.fence
	if f.isRaised() && !f.isHolding() && c.shouldEndFence() {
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
func (c *connection) readWhileHolding(b []byte, mayPipelineEnd bool) (int, error) {
	if mayPipelineEnd && time.Since(c.fence.heldSince) >= holdMax {
		c.hangUp()
		return 0, nil
	}
	c.socket.SetReadDeadline(time.Now().Add(pipelineGap))
	defer c.socket.SetReadDeadline(time.Time{})
	n, err := c.socket.Read(b)
	if !errors.Is(err, os.ErrDeadlineExceeded) {
		return n, err
	}
	if mayPipelineEnd {
		c.fence.lower()
	}
	return n, nil
}

// Write is called by c.out. It keeps held replies together: if the server fails after it has sent only some redirects,
// go-redis follows these, and concurrently sends the reads behind them to another server.
func (c *connection) Write(b []byte) (int, error) {
	if c.fence.isHolding() && len(c.heldReplies)+len(b) <= holdBytes {
		c.heldReplies = append(c.heldReplies, b...)
		return len(b), nil
	}
	if err := c.sendHeldReplies(); err != nil {
		return 0, err
	}
	return c.socket.Write(b)
}

// flush sends all replies so far, also if they are held.
func (c *connection) flush() error {
	if err := c.out.Flush(); err != nil {
		return err
	}
	return c.sendHeldReplies()
}

func (c *connection) sendHeldReplies() error {
	if len(c.heldReplies) == 0 {
		return nil
	}
	_, err := c.socket.Write(c.heldReplies)
	c.heldReplies = nil
	return err
}
