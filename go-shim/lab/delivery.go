package lab

import (
	"fmt"
	"io"
	"os"
	"sync"
	"sync/atomic"

	"pontoon.dev/go-shim/lab/internal/command"
	"pontoon.dev/go-shim/raft"
)

// delivery is the lab's applyCh as a raft.FSM. Its methods run on the node's applier goroutine, which
// holds no lock during them.
type delivery struct {
	codec     *command.Codec
	deliver   func(m ApplyMsg, done <-chan struct{}) bool // Options.Deliver
	closed    func()                                      // Options.Closed
	ignoredAt string                                      // Options.IgnoresSnapshots
	killed    *killSignal
	stopped   chan struct{} // closed after the last delivery

	// offered is the index of the latest message for applyCh. It is set before the delivery, because
	// the service may call Snapshot before Options.Deliver returns.
	offered atomic.Int64
}

func newDelivery(o Options, codec *command.Codec, killed *killSignal) *delivery {
	if o.NeverReadsSnapshot != "" && len(o.Persister.ReadSnapshot()) > 0 {
		effect := "so a restart loses its state"
		if o.SnapshotFirst {
			effect = "so Pontoon delivers the saved one after a restart, which your Raft may not do"
		}
		unreadSnapshotWarning.Do(func() {
			fmt.Fprintf(os.Stderr, "    %s: the service takes snapshots only from applyCh, %s: "+
				"call persister.ReadSnapshot when it starts\n", o.NeverReadsSnapshot, effect)
		})
	}
	return &delivery{
		codec:     codec,
		deliver:   o.Deliver,
		closed:    o.Closed,
		ignoredAt: o.IgnoresSnapshots,
		killed:    killed,
		stopped:   make(chan struct{}),
	}
}

// Apply decodes a committed command and delivers it.
func (d *delivery) Apply(entry raft.Entry) any {
	command, err := d.codec.Committed(entry.Command)
	if err != nil {
		panic(fmt.Sprintf("pontoon: the command at index %d cannot be decoded: %v: register the types of all commands, "+
			"with labgob.Register or gob.Register, before the servers start", entry.Index, err))
	}
	d.send(ApplyMsg{CommandValid: true, Command: command, CommandIndex: int(entry.Index), CommandTerm: int(entry.Term)})
	return nil
}

// Restore delivers a snapshot.
func (d *delivery) Restore(snapshot raft.Snapshot) error {
	data, err := io.ReadAll(snapshot.State)
	if err != nil {
		return err
	}
	if len(data) == 0 {
		data = nil // a lab's service may test for nil
	}
	d.sendSnapshot(data, int(snapshot.Term), int(snapshot.Index))
	return nil
}

func (d *delivery) sendSnapshot(data []byte, term, index int) {
	d.send(ApplyMsg{SnapshotValid: true, Snapshot: data, SnapshotTerm: term, SnapshotIndex: index})
	if d.ignoredAt != "" && !d.killed.isSet() {
		ignoredSnapshotWarning.Do(func() {
			fmt.Fprintf(os.Stderr, "    %s: the service ignored a snapshot, so its state lacks what the snapshot holds\n", d.ignoredAt)
		})
	}
}

var ignoredSnapshotWarning, unreadSnapshotWarning sync.Once

// send delivers m, unless the server was killed. Options.Deliver cannot ensure that alone: its select
// may choose a waiting receiver although done is closed.
func (d *delivery) send(m ApplyMsg) {
	if !d.killed.isSet() {
		d.offered.Store(int64(max(m.CommandIndex, m.SnapshotIndex)))
		d.deliver(m, d.killed.done)
	}
}

// Stopped implements raft.Stopper. It follows the last delivery.
func (d *delivery) Stopped() {
	defer close(d.stopped)
	if d.closed != nil {
		d.closed()
	}
}
