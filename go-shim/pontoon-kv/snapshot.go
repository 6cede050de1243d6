package main

import (
	"bufio"
	"encoding/binary"
	"fmt"
	"io"
	"slices"

	"pontoon.dev/go-shim/internal/wire"
	"pontoon.dev/go-shim/raft"
)

// Save implements raft.Saver. Commands continue while the snapshot is written. README.md has the format.
func (d *database) Save() (func(w io.Writer) error, error) {
	d.mu.RLock()
	defer d.mu.RUnlock()
	keys, replies := d.keys.freeze(), d.once.Values()
	var head []byte
	for _, number := range []int64{d.now, d.latest, int64(keys.count)} {
		head = binary.AppendUvarint(head, uint64(number))
	}
	return func(w io.Writer) (err error) {
		var length [4]byte
		record := func(head, rest []byte) {
			binary.LittleEndian.PutUint32(length[:], uint32(len(head)+len(rest)))
			for _, part := range [][]byte{length[:], head, rest} {
				if err == nil && len(part) > 0 {
					_, err = w.Write(part)
				}
			}
		}
		record(head, nil)
		for _, r := range replies {
			record(binary.AppendUvarint(wire.Append(head[:0], r.client), uint64(r.request)), r.reply)
		}
		record(nil, nil)
		for cursor, isFirst := uint64(0), true; err == nil && (isFirst || cursor != 0); isFirst = false {
			cursor = keys.scan(cursor, 1000, func(key []byte, v value) {
				head = binary.AppendUvarint(wire.Append(head[:0], key), uint64(v.expires))
				record(head, v.data)
			})
		}
		return err
	}, nil
}

// recordMax bounds a record: a key and a value, or less.
const recordMax = 2*valueMax + 32

// Restore implements raft.FSM.
func (d *database) Restore(snapshot raft.Snapshot) error {
	r := bufio.NewReaderSize(snapshot.State, 256<<10)
	var length [4]byte
	var body []byte
	next := func() (wire.Reader, error) { // the result is valid until the next call
		if _, err := io.ReadFull(r, length[:]); err != nil {
			return wire.Reader{}, err
		}
		n := int(binary.LittleEndian.Uint32(length[:]))
		if n > recordMax {
			return wire.Reader{}, fmt.Errorf("a record has %d bytes: this is not a snapshot that this build can read", n)
		}
		body = slices.Grow(body[:0], n)[:n]
		_, err := io.ReadFull(r, body)
		return wire.Reader{B: body}, err
	}
	fresh := newDatabase()
	head, err := next()
	fresh.now, fresh.latest = int64(head.Uvarint()), int64(head.Uvarint())
	keys := int(head.Uvarint())
	for err == nil {
		var client wire.Reader
		if client, err = next(); len(client.B) == 0 {
			break
		}
		name, request := string(client.Bytes()), int64(client.Uvarint())
		fresh.once.Add(name, onceReply{name, request, slices.Clone(client.B)})
	}
	for err == nil {
		var key wire.Reader
		if key, err = next(); err == nil {
			name, expires := key.Bytes(), int64(key.Uvarint())
			fresh.keys.put(name, value{owned(name, key.B), expires})
		}
	}
	if err == io.EOF && fresh.keys.count != keys {
		err = io.ErrUnexpectedEOF
	}
	if err != io.EOF {
		return fmt.Errorf("the snapshot up to entry %d: %w", snapshot.Index, err)
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	d.keys, d.now, d.latest, d.once = fresh.keys, fresh.now, fresh.latest, fresh.once
	d.publishSize()
	d.clock.Observe(d.latest)
	d.touchWatchOfAll()
	for key := range d.watches {
		d.touch([]byte(key))
	}
	return nil
}
