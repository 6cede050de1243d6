package main

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"io"
	"slices"
	"time"

	"pontoon.dev/go-shim/raft"
)

// A client repeats only the rejected commands of a pipeline. README.md has the three rules that keep them in order.

const (
	// electionWait is how long a command waits for a leader. It is below the usual timeouts of clients.
	electionWait = 2 * time.Second
	// stopGrace is the pause after which a leader takes a pipeline that it has begun for complete.
	stopGrace = 100 * time.Millisecond
)

// stop is the state of a connection that executes no further command on the database (rule 2).
type stop struct {
	at       time.Time
	cause    error
	advice   advice // for all later commands too, because a client works on different servers concurrently
	hasWrite bool   // among the rejected commands
	onLeader bool   // this server led at that time
}

// setReadOnly is READONLY and READWRITE. READONLY resumes a connection on which only reads were rejected.
func (c *connection) setReadOnly(args [][]byte) reply {
	c.isReadOnly = lower(args[0]) == "readonly"
	if c.isReadOnly && c.stop != nil && !c.stop.hasWrite {
		c.stop = nil
	}
	return replyOK
}

// needsLeader is rule 1. A client that follows a redirect would leave its WATCH behind.
func (c *connection) needsLeader(commands [][][]byte) bool {
	return slices.ContainsFunc(commands, mayWrite) || (!c.isReadOnly && len(c.watch.keys) == 0 && !c.server.isReadReplica())
}

// isReadReplica is false for a demoted leader until it restarts, because clients still know it as the master.
func (s *server) isReadReplica() bool {
	return s.stampedTerm.Load() == 0 && s.member(s.node.State().ID).Learner
}

// attempt calls run, which executes the commands, if the rules allow that. If they need another leader, it waits until
// one has replied (rule 3), so that no client is sent to a leader that has just failed.
func (c *connection) attempt[T any](run func() (T, error), commands ...[][]byte) (result T, err error) {
	if c.stop != nil {
		return result, c.stop.cause
	}
	for deadline := (time.Time{}); ; {
		if err = c.server.checkLeader(); err == nil || !c.needsLeader(commands) {
			result, err = run()
		}
		notLeader, isNotLeader := errors.AsType[*raft.NotLeaderError](err)
		switch {
		case !isNotLeader && !errors.Is(err, raft.ErrSuperseded):
			return result, err // the commands were executed, or a leader would not help
		case c.raw.isOverdue, c.server.isStopping.Load():
			return result, err // they have waited already, or the process may exit before the reply
		case deadline.IsZero():
			deadline = time.Now().Add(electionWait)
		case isNotLeader && notLeader.Known, !time.Now().Before(deadline):
			return result, err // the wait is over
		}
		c.raw.markOverdueAfter(0, func() { c.server.awaitLeader(deadline) })
		if c.raw.hasInputEnded.Load() { // the client may have repeated the commands elsewhere
			return result, cmp.Or(c.server.checkLeader(), errClientGone)
		}
	}
}

// awaitLeader returns when a leader has replied, or at the deadline.
func (s *server) awaitLeader(deadline time.Time) {
	ctx, cancel := context.WithDeadline(context.Background(), deadline)
	defer cancel()
	if s.node.Read(ctx) != nil || s.checkLeader() == nil { // a leader rejects writes while it transfers its leadership
		wait(ctx.Done(), time.Millisecond)
	}
}

// noteFailure returns the advice for commands on the database that have failed with err. It stops the connection if
// the client may repeat them, unless they are reads that need no leader.
func (c *connection) noteFailure(err error, commands ...[][]byte) advice {
	if c.stop == nil {
		a := c.server.adviceFor(err)
		if !mayBeRepeated(err) || !c.needsLeader(commands) {
			return a
		}
		if reason, ok := bytes.CutPrefix(a.problem.data, []byte("CLUSTERDOWN ")); ok { // redis-py would repeat the later commands first
			a.problem = failure("TRYAGAIN %s", reason)
		}
		c.stop = &stop{at: time.Now(), cause: err, advice: a, onLeader: c.server.checkLeader() == nil}
	}
	c.stop.hasWrite = c.stop.hasWrite || slices.ContainsFunc(commands, mayWrite)
	return c.stop.advice
}

// mayBeRepeated reports whether the reply for err is one after which clients repeat a command.
func mayBeRepeated(err error) bool { return !isOutcomeUnknown(err) && !errors.Is(err, errNoClusterID) }

// mayWrite includes WATCH, because the transaction behind it must not run without it.
func mayWrite(args [][]byte) bool {
	cmd := lookup(args[0])
	return cmd.has(writes) || slices.Contains([]string{"eval", "evalsha", "watch"}, cmd.name)
}

// readAndResume reads the input of a stopped connection that watches keys. After an end, its client would send EXEC without
// the WATCH, and it may never end the WATCH itself. So the connection serves again after a while, and its EXEC fails.
func (c *connection) readAndResume(b []byte) (int, error) {
	n, err := c.socket.Read(b)
	if time.Since(c.stop.at) >= timeout {
		c.stop = nil
		c.server.db.failWatch(&c.watch)
	}
	return n, err
}

// readUntilOutdated reads the input of a stopped connection. It returns io.EOF once the advice is out of date.
func (c *connection) readUntilOutdated(b []byte) (int, error) {
	ctx, cancel := context.WithCancel(context.Background())
	isOutdated := make(chan bool)
	go func() {
		result := c.server.awaitOutdated(ctx, c.stop)
		c.socket.SetReadDeadline(time.Unix(1, 0))
		isOutdated <- result
	}()
	n, err := c.socket.Read(b)
	cancel()
	if <-isOutdated {
		return 0, io.EOF
	}
	c.socket.SetReadDeadline(time.Time{})
	return n, err
}

// awaitOutdated waits until the advice is out of date, or ctx ends. It reports whether the advice is out of date then.
// Without a leader it does not wake for the expiry, so the next command fails: TRYAGAIN never makes redis-py ask another server.
func (s *server) awaitOutdated(ctx context.Context, st *stop) bool {
	if st.onLeader && time.Since(st.at) < timeout && wait(ctx.Done(), stopGrace) {
		return false
	}
	movedTo, expiry := st.advice.movedTo, st.at.Add(electionWait)
	if movedTo != "" {
		expiry = st.at.Add(timeout)
		var cancel context.CancelFunc
		ctx, cancel = context.WithDeadline(ctx, expiry)
		defer cancel()
	}
	for event := range s.node.Subscribe(ctx) {
		leader := s.redirectAddress(&raft.NotLeaderError{Leader: event.Leader, Known: event.HasLeader})
		if leader != movedTo || (movedTo == "" && event.HasLeader) {
			return true
		}
	}
	return !time.Now().Before(expiry)
}
