package main

import (
	"os"
	"syscall"
)

// A connection parses its input one buffer at a time. If more input has already arrived, it may defer the
// commands so far, so that the whole pipeline shares one log entry and one sync. It never waits for input
// while it has deferred commands.

const (
	// deferredMin is the memory of a group below which more input is too unlikely to be worth a system call.
	deferredMin = 1 << 10
	// deferredMax limits the memory of all connections' deferred commands. A slow disk must write them within the timeout.
	deferredMax = 1 << 20
	// These estimate the memory of a parsed command and its reply, beside the bytes of its arguments.
	commandMemory, argumentMemory = 256, 40
)

// deferral is a connection's share of server.deferredBytes.
type deferral struct {
	commands int // at the start of connection.group
	bytes    int64
}

// memoryOf is also at least what the commands can add to the size that -max-memory limits.
func memoryOf(commands [][][]byte) int64 {
	bytes := sizeOf(commands)
	for _, args := range commands {
		bytes += commandMemory + len(args)*argumentMemory
	}
	return int64(bytes)
}

// deferGroup reserves memory for the parsed commands, and reports whether they may wait for further ones.
func (c *connection) deferGroup() bool {
	added := memoryOf(c.group[c.deferred.commands:])
	bytes := c.deferred.bytes + added
	if bytes < deferredMin || c.raw.hasOverdueInput() {
		return false
	}
	if c.deferred.commands == 0 && !c.server.mayDefer() {
		return false
	}
	if c.server.deferredBytes.Add(added) > deferredMax {
		c.server.deferredBytes.Add(-added)
		return false
	}
	c.deferred = deferral{commands: len(c.group), bytes: bytes}
	return true
}

// mayDefer reports whether this server is the only member. A link can slow down at any time, and a long entry
// then delays the heartbeats behind it, and times out although each of its commands has time enough.
func (s *server) mayDefer() bool {
	members, _ := s.node.Members()
	return len(members) == 1
}

func (c *connection) releaseDeferred() {
	if c.deferred.bytes > 0 {
		c.server.deferredBytes.Add(-c.deferred.bytes)
		c.deferred = deferral{}
	}
}

// nextPart returns the commands to execute together. -max-memory is checked once for each part, so near
// that limit a part has at most one buffer of commands, or a single one.
func (c *connection) nextPart() [][][]byte {
	if c.deferred.commands == 0 || c.server.hasRoomForDeferred() {
		return c.group
	}
	bytes := 0
	for i := range c.group {
		bytes += sizeOf(c.group[i : i+1])
		if bytes > bufferSize {
			return c.group[:max(i, 1)]
		}
	}
	return c.group
}

// hasRoomForDeferred reports whether the deferred commands of all connections fit below -max-memory,
// with as much to spare for commands that overtake them.
func (s *server) hasRoomForDeferred() bool {
	if s.maxMemory == 0 {
		return true
	}
	isSizeCurrent := s.stampedTerm.Load() == s.node.State().Term // the entries of earlier leaders are applied
	return isSizeCurrent && s.db.size.Load()+2*deferredMax < s.maxMemory
}

// readArrived reads input if that needs no wait. The next ordinary read reports a closed connection.
func (c *connection) readArrived(b []byte) int {
	c.raw.mustNotWait = true
	n, _ := c.socket.Read(b)
	c.raw.mustNotWait = false
	return n
}

// readWithoutWaiting reports a timeout if no input has arrived. TLS can continue after that error.
func (d *duplex) readWithoutWaiting(b []byte) (int, error) {
	n := d.withoutWaiting(syscall.Read, b)
	if n == 0 {
		return 0, os.ErrDeadlineExceeded
	}
	return n, nil
}
