package lab

import (
	"fmt"
	"reflect"

	"pontoon.dev/go-shim/raft"
)

// Host connects one server of a Raft implementation other than Pontoon to a lab. It encodes
// commands, saves to the persister, sends RPCs and delivers on applyCh in the same way as [Make],
// so that the Raft has to handle only byte slices.
type Host struct{ host *host }

// NewHost returns the Host of one server. It fails if an option is missing or unusable.
func NewHost(o Options) (Host, error) {
	h, err := newHost(o)
	return Host{h}, err
}

// Load returns the Raft state and the snapshot from the persister.
func (h Host) Load() (state, snapshot []byte) {
	return load(h.host.persister)
}

// Save writes the Raft state and the snapshot to the persister. Pass true for changed if the
// snapshot differs from the one that was saved last.
func (h Host) Save(state, snapshot []byte, changed bool) { h.host.save(state, snapshot, changed) }

// Start helps to implement the lab's Raft.Start method. It encodes a command, and passes the bytes
// to the given callback. The callback should append them to the Raft's log, and return whether it
// did. Start panics if the command cannot be encoded.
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

// Call sends a request to another server as the RPC "Raft.Step", and returns the reply. ok is false
// if there was no reply, or an empty one.
func (h Host) Call(server int, request []byte) (reply []byte, ok bool) {
	ok = !h.host.killed() && h.host.call(server, step, request, &reply)
	return reply, ok && len(reply) > 0
}

// Deliver sends m to the service on applyCh. It blocks until the service has received m or the
// server is killed.
func (h Host) Deliver(m ApplyMsg) {
	if m.SnapshotValid {
		_ = h.host.Restore(raft.Snapshot{Index: uint64(m.SnapshotIndex), Term: uint64(m.SnapshotTerm), Data: m.Snapshot}) // never fails
	} else {
		h.host.hand(m)
	}
}

// Done returns a channel that is closed when Kill is called.
func (h Host) Done() <-chan struct{} { return h.host.done }

// Stopped tells the Host that the Raft will deliver nothing more. It runs the Options.Closed
// callback, and lets Kill return. Call it once, from the goroutine that calls Deliver, after the
// last delivery.
func (h Host) Stopped() { h.host.Stopped() }

// Kill stops the server's RPCs and deliveries. It returns once the Raft has called [Host.Stopped].
// It does not affect [Host.Save]: the Raft must finish its last save before it calls Stopped.
func (h Host) Kill() {
	h.host.kill()
	<-h.host.stopped
}
