package hook

import (
	"bytes"
	"reflect"

	"pontoon.dev/go-shim/trace"
)

// distinctive is the size from which a snapshot's bytes do not occur in a Raft state by chance.
const distinctive = 16

// SaveState records that a server writes its Raft state to its persister, and leaves the snapshot
// unchanged.
func SaveState(persister any, state []byte) { global.save(persister, state, nil, false) }

// SaveSnapshot records that a server writes a snapshot to its persister, and leaves the Raft state
// unchanged.
func SaveSnapshot(persister any, snapshot []byte) { global.save(persister, nil, snapshot, true) }

// SaveBoth records that a server writes both its Raft state and a snapshot to its persister.
func SaveBoth(persister any, state, snapshot []byte) { global.save(persister, state, snapshot, true) }

func (c *cluster) save(persister any, state, snapshot []byte, replaces bool) {
	if c.rec == nil {
		return
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	life := c.savers[persister]
	if !life.current() {
		return
	}
	if s := c.servers[life.member]; s.alive && len(state) > 0 {
		s.saved = true
	}
	e := trace.Event{
		Kind: trace.Save, Server: life.server, Peer: trace.None, Group: life.group,
		Flag: replaces, Last: uint64(len(state)), LogTerm: uint64(len(snapshot)),
	}
	if len(snapshot) == 0 {
		snapshot = life.data
	}
	if len(snapshot) >= distinctive && bytes.Contains(state, snapshot) {
		e.Text = trace.HasSnapshot
	}
	c.record(e)
}

// SnapshotData remembers the snapshot that the service passes to a Raft's Snapshot method. It
// serves to detect a mistake: a Raft that persists the snapshot's bytes together with its term,
// vote and log, instead of separately (see trace.HasSnapshot).
func SnapshotData(raft, data any) { global.snapshotData(raft, data) }

func (c *cluster) snapshotData(raft, data any) {
	v := reflect.ValueOf(data)
	if c.rec == nil || v.Kind() != reflect.Slice || v.Type().Elem().Kind() != reflect.Uint8 {
		return
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if life := c.lifeOf(raft); life != nil {
		life.data = append(life.data[:0], v.Bytes()...) // the service may reuse its buffer
	}
}
