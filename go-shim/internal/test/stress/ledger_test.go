package stress

import (
	"bytes"
	"encoding/binary"
	"errors"
	"io"
	"sync/atomic"
	"time"

	"pontoon.dev/go-shim/raft"
)

// fill makes buffer the command with this ID. Every byte depends on the ID.
func fill(buffer []byte, id uint64) []byte {
	buffer[0] = byte(id)
	for done := 1; done < len(buffer); done *= 2 {
		copy(buffer[done:], buffer[:done])
	}
	binary.BigEndian.PutUint64(buffer, id)
	return buffer
}

// overwrite reuses a command's buffer, as a caller may once its call has returned.
func overwrite(buffer []byte) { fill(buffer, 0xeeeeeeeeeeeeeeee) }

// ledger is the state of one server: the IDs of the applied commands, in order.
type ledger struct {
	history      *history
	ids          []uint64
	applyTime    *atomic.Int64
	snapshotTime time.Duration
}

func (l *ledger) execute(command []byte, index, term uint64) uint64 {
	time.Sleep(time.Duration(l.applyTime.Load()))
	id := binary.BigEndian.Uint64(command)
	if bytes.Count(command[8:], []byte{byte(id)}) != len(command)-8 || id>>40 != 0 {
		l.history.t.Errorf("command %x was changed after its call had returned", id)
	}
	l.history.noteApplied(id, place{len(l.ids), index, term})
	l.ids = append(l.ids, id)
	return id
}

func (l *ledger) encode() []byte {
	b, _ := binary.Append(nil, binary.BigEndian, l.ids)
	return b
}

func (l *ledger) decode(b []byte) error {
	l.ids = make([]uint64, len(b)/8)
	_, err := binary.Decode(b, binary.BigEndian, l.ids)
	return err
}

// plainLedger is a ledger for package raft.
type plainLedger struct{ *ledger }

func (l plainLedger) Apply(e raft.Entry) any { return l.execute(e.Command, e.Index, e.Term) }

func (l plainLedger) Save() (func(io.Writer) error, error) {
	state := l.encode()
	return func(w io.Writer) error {
		time.Sleep(l.snapshotTime)
		_, err := w.Write(state)
		return err
	}, nil
}

func (l plainLedger) Restore(s raft.Snapshot) error {
	b, err := io.ReadAll(s.State)
	return errors.Join(err, l.decode(b))
}

// rsmLedger is a ledger for package rsm.
type rsmLedger struct{ *ledger }

func (l rsmLedger) Apply(c []byte) []byte {
	return binary.BigEndian.AppendUint64(nil, l.execute(c, 0, 0))
}
func (l rsmLedger) Snapshot() []byte       { return l.encode() }
func (l rsmLedger) Restore(b []byte) error { return l.decode(b) }
