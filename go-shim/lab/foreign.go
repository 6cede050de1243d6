package lab

import (
	"fmt"
	"reflect"

	"pontoon.dev/go-shim/raft"
)

// Host connects one server of another Raft implementation to a lab. That Raft sees only bytes: Host
// handles commands, the persister and applyCh as Make does.
type Host struct{ host *host }

// NewHost returns the Host of one server. It fails if an option is missing or unusable.
func NewHost(o Options) (Host, error) {
	h, err := newHost(o)
	return Host{h}, err
}

// Load returns the Raft state and the snapshot from the persister.
func (h Host) Load() (state, snapshot []byte) {
	return resolveKept(h.host.persister.ReadRaftState(), h.host.persister.ReadSnapshot())
}

// Save writes to the persister. changed is true if the snapshot differs from the saved one.
func (h Host) Save(state, snapshot []byte, changed bool) { h.host.save(state, snapshot, changed) }

// Start passes the encoding of a command to start, which reports whether it appended it.
// It panics if the command cannot be encoded.
func (h Host) Start(command interface{}, start func(encoded []byte) bool) {
	encoded, err := h.host.codec.encode(command)
	if err != nil {
		panic(fmt.Sprintf("Start: %v%s", err, registerHint(command)))
	}
	if encoded[0] != asGob || !changes(reflect.ValueOf(command)) {
		start(encoded)
		return
	}
	_ = h.host.ours.start(command, encoded, func(encoded []byte) error {
		if !start(encoded) {
			return errNoReply // any error discards the command
		}
		return nil
	})
}

// Decode returns the command that Start encoded. The result may share memory with encoded.
func (h Host) Decode(encoded []byte) (interface{}, error) { return h.host.decode(encoded) }

// Call makes the RPC Raft.Step. It reports false if there was no reply, or an empty one.
func (h Host) Call(server int, request []byte) (reply []byte, ok bool) {
	ok = !h.host.killed() && h.host.call(server, step, request, &reply)
	return reply, ok && len(reply) > 0
}

// Deliver blocks until the service has received m or the server is killed.
func (h Host) Deliver(m ApplyMsg) {
	if m.SnapshotValid {
		_ = h.host.Restore(raft.Snapshot{Index: uint64(m.SnapshotIndex), Term: uint64(m.SnapshotTerm), Data: m.Snapshot}) // never fails
	} else {
		h.host.hand(m)
	}
}

// Done is closed by Kill.
func (h Host) Done() <-chan struct{} { return h.host.done }

// Stopped must follow the last Deliver, on the same goroutine.
func (h Host) Stopped() { h.host.Stopped() }

// Kill stops RPCs and deliveries, and waits for the call of Stopped.
func (h Host) Kill() {
	h.host.kill()
	<-h.host.stopped
}
