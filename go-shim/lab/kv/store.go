package kv

import (
	"encoding/binary"
	"fmt"
	"sort"

	"pontoon.dev/go-shim/internal/wire"
)

// What a command does; its first byte. The key follows, then the rest.
const (
	opGet    byte = iota + 1
	opPut         // value
	opAppend      // value
	opPutIf       // version, value
)

// Outcome is the result code of an operation.
type Outcome byte

// These are the outcomes of a key/value operation. Store.Apply returns the outcome as the first
// byte of its result. The result of a successful Get continues with the key's version and value.
const (
	OK           Outcome = iota + 1
	NoKey                // there is no such key
	WrongVersion         // the key has another version; nothing was changed
)

// encode puts a command together.
func encode(op byte, key, rest string) []byte {
	b := make([]byte, 0, 1+binary.MaxVarintLen32+len(key)+len(rest))
	b = wire.Append(append(b, op), key)
	return append(b, rest...)
}

// decode takes a command apart; ok is false if it is none. key and rest are
// parts of b.
func decode(b []byte) (op byte, key, rest []byte, ok bool) {
	if len(b) == 0 {
		return 0, nil, nil, false
	}
	r := wire.Reader{B: b[1:]}
	key = r.Bytes()
	return b[0], key, r.B, !r.Bad
}

// Store is an rsm.Machine that maps keys to values with versions. A key's first version is 1, and
// each write increments it.
type Store struct{ entries map[string]entry }

type entry struct {
	value   []byte // its spare capacity is its own: appending is cheap
	version uint64 // 0 if there is no such key
}

// NewStore returns an empty Store.
func NewStore() *Store { return &Store{entries: map[string]entry{}} }

// Apply implements rsm.Machine. An invalid command changes nothing and has an empty result.
func (s *Store) Apply(command []byte) []byte {
	op, key, rest, ok := decode(command)
	if !ok {
		return nil
	}
	e := s.entries[string(key)]
	switch op {
	case opGet:
		if e.version == 0 {
			return []byte{byte(NoKey)}
		}
		b := append(make([]byte, 0, 1+binary.MaxVarintLen64+len(e.value)), byte(OK))
		return append(binary.AppendUvarint(b, e.version), e.value...)
	case opPut:
		e.value = rest[:len(rest):len(rest)]
	case opAppend:
		e.value = append(e.value, rest...)
	case opPutIf:
		version, used := binary.Uvarint(rest)
		switch {
		case used <= 0:
			return nil
		case version != e.version && e.version == 0:
			return []byte{byte(NoKey)}
		case version != e.version:
			return []byte{byte(WrongVersion)}
		}
		e.value = rest[used:len(rest):len(rest)]
	default:
		return nil
	}
	e.version++
	s.entries[string(key)] = e
	return []byte{byte(OK)}
}

// Snapshot implements rsm.Machine. Equal states have equal snapshots.
func (s *Store) Snapshot() []byte {
	size, keys := 0, make([]string, 0, len(s.entries))
	for key, e := range s.entries {
		keys = append(keys, key)
		size += len(key) + len(e.value) + 2*binary.MaxVarintLen32 + binary.MaxVarintLen64
	}
	sort.Strings(keys)
	b := make([]byte, 0, size)
	for _, key := range keys {
		e := s.entries[key]
		b = binary.AppendUvarint(wire.Append(b, key), e.version)
		b = wire.Append(b, e.value)
	}
	return b
}

// Restore implements rsm.Machine.
func (s *Store) Restore(snapshot []byte) error {
	entries := map[string]entry{}
	for r := (wire.Reader{B: snapshot}); len(r.B) > 0; {
		left := len(r.B)
		key, version, value := r.Bytes(), r.Uvarint(), r.Bytes()
		if r.Bad {
			return fmt.Errorf("kv: a snapshot of %d bytes is corrupt, %d bytes before its end", len(snapshot), left)
		}
		entries[string(key)] = entry{append([]byte(nil), value...), version}
	}
	s.entries = entries
	return nil
}
