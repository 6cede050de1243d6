package raft

import (
	"slices"

	"pontoon.dev/go-shim/internal/nodetypes"
	"pontoon.dev/go-shim/internal/pending"
)

const (
	// longCommand is the size from which a copy into the queue costs more than a step of its own.
	longCommand = 32 << 10
	// queueBytesKept is the largest buffer that an empty queue keeps.
	queueBytesKept = 2 << 20
)

// proposalQueue collects proposals while a round is held, so that they are appended
// in one step. It never waits for storage. After adding to it, call replica.scheduleQueued before
// the node is unlocked.
type proposalQueue struct {
	commands [][]byte
	calls    []*pending.Call
	bytes    int    // of all commands
	buffer   []byte // holds the commands that were copied
	hasLong  bool   // a command may still be in its caller's memory

	hasNewCalls bool // since the latest round began, including the appended ones
}

// add copies a short command, and borrows a long one.
func (q *proposalQueue) add(command []byte, call *pending.Call) {
	if len(command) < longCommand {
		start := len(q.buffer)
		q.buffer = append(q.buffer, command...)
		command = q.buffer[start:]
	}
	q.push(command, call)
}

// addHeaded assembles a command in the queue's buffer, unless it is too large.
func (q *proposalQueue) addHeaded(head []byte, command nodetypes.HeadedCommand, call *pending.Call) error {
	start := len(q.buffer)
	buffer := slices.Grow(q.buffer, len(head)+command.BodyBytes)
	buffer = command.AppendBody(append(buffer, head...))
	if err := checkCommandSize(len(buffer) - start); err != nil {
		return err
	}
	q.buffer = buffer
	q.push(buffer[start:], call)
	return nil
}

func (q *proposalQueue) push(command []byte, call *pending.Call) {
	q.commands = append(q.commands, command)
	q.calls = append(q.calls, call)
	q.bytes += len(command)
	q.hasNewCalls = true
	q.hasLong = q.hasLong || len(command) >= longCommand
}

func (q *proposalQueue) backlogBytes() uint64 { return backlogBytes(len(q.calls), q.bytes) }

func (q *proposalQueue) reset() {
	clear(q.commands)
	clear(q.calls)
	*q = proposalQueue{commands: q.commands[:0], calls: q.calls[:0], buffer: q.buffer[:0], hasNewCalls: q.hasNewCalls}
	if cap(q.buffer) > queueBytesKept {
		q.buffer = nil
	}
}

func totalLength(commands [][]byte) (bytes int) {
	for _, command := range commands {
		bytes += len(command)
	}
	return bytes
}

// scheduleQueued is schedule after new proposals. A long command enters the log immediately, because
// its caller may change it as soon as its context ends. The round may still be held.
func (r *replica) scheduleQueued() {
	if r.proposals.queue.hasLong {
		r.appendQueued()
	}
	r.schedule()
}
