package main

import (
	"bytes"
	"encoding/binary"
	"math"
	"slices"

	"github.com/dchest/siphash"
	"pontoon.dev/go-shim/internal/wire"
)

const (
	shardBits   = 14 // of a key's hash select its shard
	shardCount  = 1 << shardBits
	tagBits     = 22                         // more of the hash are kept in its index slot
	positionEnd = 1 << (shardBits + tagBits) // is above the position of every key
	offsetBits  = 15
	addressBits = 64 - tagBits
	addressMask = 1<<addressBits - 1
	inlineMax   = 1 << 10 // bytes of key and value in a shared segment
)

// value is a key's value and expiry. Its bytes never change, so replies and snapshots can refer to them.
type value struct {
	data    []byte
	expires int64 // milliseconds on the database's clock; 0: never
}

func (v value) hasExpired(now int64) bool { return v.expires != 0 && v.expires <= now }

// keyspace maps keys to values. Records are appended to segments, and the index has no pointers. A
// key therefore costs about 13 extra bytes, and the garbage collector has little to scan.
type keyspace struct {
	shards   []shard
	segments []segment
	free     []int // unused positions in segments
	head     int   // the segment that takes new records
	sparse   []int // segments that may need compaction
	count    int
	bytes    int // the sum of footprint over all keys
	expiryBound
}

// shard is a part of the index. A slot is a hash tag above a record's address, and slots are sorted.
type shard struct {
	slots []uint64
	expiryBound
}

// expiryBound is a lower bound on the expiry times of a set of keys.
type expiryBound struct {
	earliest int64 // no key expires before this time; 0 if none expires
}

// segment holds many small records, or a single one whose value is in large.
type segment struct {
	records []byte
	large   []byte
	live    int // bytes of the records that the index refers to
}

func newKeyspace() *keyspace {
	return &keyspace{shards: make([]shard, shardCount), segments: []segment{{records: make([]byte, 0, 1<<offsetBits)}}}
}

// emptied returns a keyspace without keys, which replaces k. It takes over the rest of the head segment, because the
// replies of a transaction would otherwise keep a whole segment alive for each FLUSHALL.
func (k *keyspace) emptied() *keyspace {
	head := k.segments[k.head].records
	return &keyspace{shards: make([]shard, shardCount), segments: []segment{{records: head[len(head):]}}}
}

// position orders keys. It is the same on every server, so a SCAN cursor survives a failover.
func position(key []byte) uint64 { return siphash.Hash(0, 0, key) >> (64 - shardBits - tagBits) }

// record decodes the record of a slot.
func (k *keyspace) record(slot uint64) (key []byte, v value, size int) {
	s := &k.segments[slot&addressMask>>offsetBits]
	rest := s.records[slot&(1<<offsetBits-1):]
	r := wire.Reader{B: rest}
	key, v.expires, v.data = r.Bytes(), int64(r.Uvarint()), r.Bytes()
	if s.large != nil {
		v.data = s.large
	}
	return key, v, len(rest) - len(r.B)
}

// find returns where a key's slot is or would be, and the tag for that slot.
func (k *keyspace) find(key []byte) (s *shard, at int, tag uint64, ok bool) {
	p := position(key)
	s, tag = &k.shards[p>>tagBits], p<<addressBits
	for at, _ = slices.BinarySearch(s.slots, tag); at < len(s.slots) && s.slots[at]&^addressMask == tag; at++ {
		if other, _, _ := k.record(s.slots[at]); bytes.Equal(key, other) {
			return s, at, tag, true
		}
	}
	return s, at, tag, false
}

// get finds a key, whether or not it has expired.
func (k *keyspace) get(key []byte) (v value, ok bool) {
	s, at, _, ok := k.find(key)
	if ok {
		_, v, _ = k.record(s.slots[at])
	}
	return v, ok
}

// owned returns data in a form that put may keep.
func owned(key, data []byte) []byte {
	if len(key)+len(data) > inlineMax {
		return bytes.Clone(data)
	}
	return data
}

// footprint estimates the memory of a key. It leaves out garbage, so it is the same on every server, and
// each deletion lowers the sum.
func footprint(key []byte, v value) int {
	const slotOverhead, segmentOverhead = 16, 64
	size := len(key) + len(v.data)
	if size > inlineMax {
		size += segmentOverhead
	}
	return size + slotOverhead
}

// put sets a key. It copies a small value and keeps a large one.
func (k *keyspace) put(key []byte, v value) {
	s, at, tag, ok := k.find(key)
	if ok {
		k.release(s.slots[at])
	} else {
		if n := len(s.slots); n == cap(s.slots) { // append would double it
			s.slots = append(make([]uint64, 0, n+n/4+4), s.slots...)
		}
		s.slots = slices.Insert(s.slots, at, 0)
		k.count++
	}
	s.slots[at] = tag | k.write(key, v)
	k.bytes += footprint(key, v)
	s.noteExpiry(v.expires)
	k.noteExpiry(v.expires)
	k.compact()
}

func (b *expiryBound) noteExpiry(expires int64) {
	if expires != 0 && (b.earliest == 0 || expires < b.earliest) {
		b.earliest = expires
	}
}

func (b *expiryBound) isDue(now int64) bool { return b.earliest != 0 && b.earliest <= now }

// updateExpiry raises the keyspace's bound to the lowest bound of its shards.
func (k *keyspace) updateExpiry() {
	k.earliest = 0
	for i := range k.shards {
		k.noteExpiry(k.shards[i].earliest)
	}
}

func (k *keyspace) remove(key []byte) {
	if s, at, _, ok := k.find(key); ok {
		k.release(s.slots[at])
		s.slots = slices.Delete(s.slots, at, at+1)
		k.count--
		k.compact()
	}
}

// expire removes a shard's expired keys.
func (k *keyspace) expire(s *shard, now int64) {
	s.earliest = 0
	s.slots = slices.DeleteFunc(s.slots, func(slot uint64) bool {
		_, v, _ := k.record(slot)
		if !v.hasExpired(now) {
			s.noteExpiry(v.expires)
			return false
		}
		k.release(slot)
		k.count--
		return true
	})
	k.compact()
}

// write appends a record and returns its address.
func (k *keyspace) write(key []byte, v value) uint64 {
	id := k.head
	if head := k.segments[id].records; len(key)+len(v.data) > inlineMax {
		id, v.data = k.add(segment{large: v.data}), nil
	} else if cap(head)-len(head) < len(key)+len(v.data)+2*binary.MaxVarintLen64 {
		k.sparse = append(k.sparse, k.head)
		id = k.add(segment{records: make([]byte, 0, 1<<offsetBits)})
		k.head = id
	}
	s := &k.segments[id]
	offset := len(s.records)
	s.records = wire.Append(binary.AppendUvarint(wire.Append(s.records, key), uint64(v.expires)), v.data)
	s.live += len(s.records) - offset
	return uint64(id)<<offsetBits | uint64(offset)
}

func (k *keyspace) add(s segment) (id int) {
	if last := len(k.free) - 1; last >= 0 {
		id, k.free = k.free[last], k.free[:last]
		k.segments[id] = s
		return id
	}
	k.segments = append(k.segments, s)
	return len(k.segments) - 1
}

// release counts a slot's record as garbage.
func (k *keyspace) release(slot uint64) {
	key, v, size := k.record(slot)
	k.bytes -= footprint(key, v)
	id := int(slot & addressMask >> offsetBits)
	k.segments[id].live -= size
	k.sparse = append(k.sparse, id)
}

// compact frees the segments that are over a quarter garbage, and moves their live records.
func (k *keyspace) compact() {
	for last := len(k.sparse) - 1; last >= 0; last = len(k.sparse) - 1 {
		id := k.sparse[last]
		k.sparse = k.sparse[:last]
		old := k.segments[id]
		if id == k.head || 4*old.live >= 3*len(old.records) {
			continue
		}
		for address := uint64(id) << offsetBits; old.live > 0; {
			key, v, size := k.record(address)
			if s, at, tag, ok := k.find(key); ok && s.slots[at] == tag|address {
				s.slots[at] = tag | k.write(key, v)
				old.live -= size
			}
			address += uint64(size)
		}
		k.segments[id], k.free = segment{}, append(k.free, id)
	}
}

// scan visits about count keys from a position on, and returns the next position, or 0 at the end.
// Keys that share a position are visited in the same call.
func (k *keyspace) scan(cursor uint64, count int64, visit func(key []byte, v value)) uint64 {
	return k.scanUntil(cursor, positionEnd, count, visit) % positionEnd
}

// scanUntil is scan for the positions below end. It returns end if it has visited them all.
func (k *keyspace) scanUntil(cursor, end uint64, count int64, visit func(key []byte, v value)) uint64 {
	previous := uint64(math.MaxUint64)
	for i, from := cursor>>tagBits, cursor<<addressBits; i<<tagBits < end; i, from = i+1, 0 {
		slots := k.shards[i].slots
		at, _ := slices.BinarySearch(slots, from)
		for _, slot := range slots[at:] {
			p := i<<tagBits | slot>>addressBits
			if p >= end || (count <= 0 && p != previous) {
				return min(p, end)
			}
			key, v, _ := k.record(slot)
			visit(key, v)
			previous, count = p, count-1
		}
	}
	return end
}

// freeze returns a read-only view that later changes do not affect. It copies only the index.
func (k *keyspace) freeze() *keyspace {
	view := &keyspace{shards: slices.Clone(k.shards), segments: slices.Clone(k.segments), count: k.count}
	for i := range view.shards {
		view.shards[i].slots = slices.Clone(view.shards[i].slots)
	}
	return view
}
