package rsm

import (
	"bytes"
	"encoding/binary"
	"testing"

	"pontoon.dev/go-shim/raft"
)

// echoMachine has no state, and returns each command.
type echoMachine struct{}

func (echoMachine) Apply(command []byte) []byte { return command }
func (echoMachine) Snapshot() []byte            { return nil }
func (echoMachine) Restore([]byte) error        { return nil }

// inMemory returns a snapshot as a node without a SnapshotDir delivers it.
func inMemory(data []byte) raft.Snapshot {
	return raft.Snapshot{State: bytes.NewReader(data), InMemory: true}
}

// FuzzSessions restores a snapshot in both forms and applies an entry. The sessions must then fit a new snapshot.
func FuzzSessions(f *testing.F) {
	table := newSessions()
	table.open(1, 5)
	table.record(1, 1, []byte("a"))
	data, entry := table.appendSnapshot(nil), command{kind: once, client: 1, serial: 2}.encode()
	f.Add(data, entry)
	f.Add(append(binary.LittleEndian.AppendUint64(nil, uint64(len(data))), data...), entry)
	f.Fuzz(func(t *testing.T, input, entry []byte) {
		for _, snapshot := range []raft.Snapshot{{State: bytes.NewReader(input)}, inMemory(input)} {
			r := &RSM{machine: echoMachine{}, sessions: newSessions()}
			r.Restore(snapshot) // a rejected snapshot leaves the empty table
			r.apply(raft.Entry{Index: 1 << 40, Command: entry})
			if _, _, err := readSnapshot(r.sessions.appendSnapshot(nil)); err != nil {
				t.Fatal(err)
			}
		}
	})
}
