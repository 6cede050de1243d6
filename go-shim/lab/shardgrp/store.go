package shardgrp

import (
	"cmp"
	"encoding/binary"
	"fmt"
	"slices"

	"pontoon.dev/go-shim/internal/wire"
)

// What a command does; its first byte.
const (
	opGet     byte = iota + 1 // shard, key
	opPut                     // shard, key, version, value
	opFreeze                  // num, shards
	opInstall                 // num, and what opFreeze has answered
	opDelete                  // num, shards
)

// Outcome is the status of a command. It is the first byte of the reply.
type Outcome byte

// These constants are the outcomes of a request to a replica group. On the network, the outcome is
// the first byte of the reply. In the reply to a Get, the key's version and value follow it. In the
// reply to [Group.Freeze], the shard's state follows it.
const (
	OK           Outcome = iota + 1
	NoKey                // there is no such key
	WrongVersion         // the key has another version; nothing was changed
	// Maybe means that the client does not know whether its Put was executed, because a reply was
	// lost. The Put was executed at most once. Servers never send this outcome.
	Maybe
	WrongGroup // this group does not serve the shard; nothing was changed

	outdated  // a later change has moved one of the shards; nothing was changed
	notLeader // the server has not taken the command
	unknown   // the server has taken the command, and does not know what became of it
)

// status is what a group does with a shard.
type status byte

const (
	absent  status = iota // the shard is another group's
	serving               // the shard is this group's
	frozen                // the shard is on its way to another group, and this one keeps a copy
)

// shard is a group's part in one shard.
type shard struct {
	num     uint64 // of the last change that has moved the shard, to this group or away
	status  status
	entries map[string]entry
}

// entry is what a key has. A key's first version is 1, and each Put counts it up.
type entry struct {
	value   string
	version uint64
}

// store is the replicated state of a group: its shards by their numbers.
//
// Several controllers may make the same change, and each repeats a step until
// that is answered. Therefore a step that was done already changes nothing and
// has the same answer, and a step of an earlier change is refused.
type store map[uint64]*shard

// newStore returns a group's state at its beginning, when it owns the first
// shards, so many as owned says.
func newStore(owned int) store {
	s := store{}
	for id := range owned {
		s.shard(uint64(id)).status = serving
	}
	return s
}

func (s store) shard(id uint64) *shard {
	if s[id] == nil {
		s[id] = &shard{entries: map[string]entry{}}
	}
	return s[id]
}

// execute executes a command and returns its answer, which is empty if the bytes
// are no command.
func (s store) execute(command []byte) (answer []byte) {
	if len(command) == 0 {
		return nil
	}
	r := wire.Reader{B: command[1:]}
	switch op := command[0]; op {
	case opGet, opPut:
		return s.access(op, &r)
	case opFreeze, opInstall, opDelete:
		return s.move(op, &r)
	}
	return nil
}

// access executes a client's operation.
func (s store) access(op byte, r *wire.Reader) []byte {
	id, key := r.Uvarint(), string(r.Bytes())
	sh, ok := s[id]
	switch {
	case r.Bad:
		return nil
	case !ok || sh.status != serving:
		return []byte{byte(WrongGroup)}
	}
	e := sh.entries[key]
	if op == opGet {
		if e.version == 0 {
			return []byte{byte(NoKey)}
		}
		return append(binary.AppendUvarint([]byte{byte(OK)}, e.version), e.value...)
	}
	version := r.Uvarint()
	switch {
	case r.Bad:
		return nil
	case version != e.version && e.version == 0:
		return []byte{byte(NoKey)}
	case version != e.version:
		return []byte{byte(WrongVersion)}
	}
	sh.entries[key] = entry{string(r.B), version + 1}
	return []byte{byte(OK)}
}

// move executes a controller's step.
func (s store) move(op byte, r *wire.Reader) []byte {
	num := r.Uvarint()
	arriving := store{}
	var ids []uint64
	if op == opInstall {
		arriving = readShards(r)
		ids = sorted(arriving)
	} else {
		for len(r.B) > 0 && !r.Bad {
			ids = append(ids, r.Uvarint())
		}
	}
	if r.Bad {
		return nil
	}
	for _, id := range ids {
		if s.shard(id).num > num {
			return []byte{byte(outdated)}
		}
	}
	answer := []byte{byte(OK)}
	for _, id := range ids {
		sh := s.shard(id)
		switch {
		case op == opFreeze:
			if sh.num < num && sh.status == serving {
				sh.num, sh.status = num, frozen
			}
			if sh.status == frozen {
				answer = appendShard(answer, id, sh)
			}
		case op == opInstall && sh.num < num:
			*sh = shard{num, serving, arriving[id].entries}
		case op == opDelete && sh.num == num && sh.status == frozen:
			*sh = shard{num: num, entries: map[string]entry{}}
		}
	}
	return answer
}

// snapshot encodes the state. Equal states have equal snapshots.
func (s store) snapshot() []byte {
	var b []byte
	for _, id := range sorted(s) {
		b = appendShard(b, id, s[id])
	}
	return b
}

// restore is snapshot's inverse.
func restore(snapshot []byte) (store, error) {
	r := wire.Reader{B: snapshot}
	s := readShards(&r)
	if r.Bad {
		return nil, fmt.Errorf("shardgrp: a snapshot of %d bytes is corrupt", len(snapshot))
	}
	return s, nil
}

func appendShard(b []byte, id uint64, sh *shard) []byte {
	b = binary.AppendUvarint(b, id)
	b = binary.AppendUvarint(b, sh.num)
	b = binary.AppendUvarint(b, uint64(sh.status))
	b = binary.AppendUvarint(b, uint64(len(sh.entries)))
	for _, key := range sorted(sh.entries) {
		e := sh.entries[key]
		b = binary.AppendUvarint(wire.Append(b, key), e.version)
		b = wire.Append(b, e.value)
	}
	return b
}

// sorted returns the keys of a map in their order.
func sorted[K cmp.Ordered, V any](m map[K]V) []K {
	keys := make([]K, 0, len(m))
	for key := range m {
		keys = append(keys, key)
	}
	slices.Sort(keys)
	return keys
}

// readShards reads all that is left.
func readShards(r *wire.Reader) store {
	s := store{}
	for len(r.B) > 0 && !r.Bad {
		sh := s.shard(r.Uvarint())
		sh.num, sh.status = r.Uvarint(), status(r.Uvarint())
		for n := r.Uvarint(); n > 0 && !r.Bad; n-- {
			key, version := string(r.Bytes()), r.Uvarint()
			sh.entries[key] = entry{string(r.Bytes()), version}
		}
	}
	return s
}
