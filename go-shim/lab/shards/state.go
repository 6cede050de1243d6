package shards

import (
	"encoding/binary"
	"errors"

	"pontoon.dev/go-shim/internal/wire"
)

// What a command for a group does; its first byte. An empty command does nothing.
const (
	opGet     byte = iota + 1 // client, serial, key
	opPut                     // client, serial, key, value
	opAppend                  // client, serial, key, value
	opInstall                 // number of a configuration, then shards: a parcel's arrival
	opDrop                    // number, gid: a parcel has arrived there
	opConfig                  // the next configuration
)

// The first byte of an answer.
const (
	done       byte = iota + 1 // the value follows
	wrongGroup                 // the key's shard is not here: nothing was done
	notYet                     // the group has not come to this configuration
	notTaken                   // by this server; what became of it is not known
)

// shard is what moves: the data, and for each client the serial number of its
// latest write, so that a write is done once wherever it is repeated.
type shard struct {
	data map[string][]byte // the spare capacity of a value is its own
	seen map[uint64]uint64
}

func newShard() *shard { return &shard{map[string][]byte{}, map[uint64]uint64{}} }

func (s *shard) append(b []byte) []byte {
	b = binary.AppendUvarint(b, uint64(len(s.data)))
	for key, value := range s.data {
		b = wire.Append(wire.Append(b, key), value)
	}
	b = binary.AppendUvarint(b, uint64(len(s.seen)))
	for client, serial := range s.seen {
		b = binary.AppendUvarint(binary.AppendUvarint(b, client), serial)
	}
	return b
}

func readShard(r *wire.Reader) *shard {
	s := newShard()
	for count := r.Int(); count > 0 && !r.Bad; count-- {
		key := string(r.Bytes())
		s.data[key] = r.Bytes()
	}
	for count := r.Int(); count > 0 && !r.Bad; count-- {
		client := r.Uvarint()
		s.seen[client] = r.Uvarint()
	}
	return s
}

// parcel holds the shards that a group has lost to another with one
// configuration, until they have arrived there. It never changes.
type parcel struct {
	num, gid int
	servers  []string
	command  []byte // the opInstall for the other group
}

// state is what the servers of a group agree on.
type state struct {
	gid     int
	config  Config
	holder  [NShards]int    // who has each shard, or had it last; 0 if nobody ever had
	shards  [NShards]*shard // nil if it is not here
	parcels []*parcel
}

// awaits tells whether a shard is to come. The next configuration has to wait for
// it, else the group would not know whom the shard comes from, or goes to.
func (s *state) awaits() bool {
	for n := range s.shards {
		if s.coming(n) {
			return true
		}
	}
	return false
}

func (s *state) coming(n int) bool {
	return uint(n) < NShards && s.config.Shards[n] == s.gid && s.shards[n] == nil
}

// apply executes a command and returns the answer.
func (s *state) apply(command []byte) []byte {
	if len(command) == 0 {
		return nil
	}
	r := wire.Reader{B: command[1:]}
	switch command[0] {
	case opGet, opPut, opAppend:
		return s.operate(command[0], &r)
	case opInstall:
		return []byte{s.install(&r)}
	case opDrop:
		num, gid := r.Int(), r.Int()
		s.parcels = without(s.parcels, num, gid)
	case opConfig:
		s.advance(readConfig(&r))
	}
	return nil
}

// operate does a client's operation, a write only once.
func (s *state) operate(op byte, r *wire.Reader) []byte {
	client, serial, key := r.Uvarint(), r.Uvarint(), string(r.Bytes())
	shard := s.shards[Of(key)]
	if shard == nil {
		return []byte{wrongGroup}
	}
	data, seen := shard.data, shard.seen
	switch {
	case op == opGet:
		return append([]byte{done}, data[key]...)
	case serial <= seen[client]:
	case op == opPut:
		data[key] = r.B[:len(r.B):len(r.B)]
	case op == opAppend:
		data[key] = append(data[key], r.B...)
	}
	seen[client] = max(seen[client], serial)
	return []byte{done}
}

// advance goes on to the next configuration. What the group loses it packs up.
func (s *state) advance(next Config) {
	if next.Num != s.config.Num+1 || s.awaits() {
		return
	}
	s.config = next
	leaving := map[int]*parcel{}
	for n, gid := range next.Shards {
		last := s.holder[n]
		if gid == 0 || gid == last {
			continue // without a group the shard stays where it is
		}
		s.holder[n] = gid
		switch s.gid {
		case gid:
			if last == 0 {
				s.shards[n] = newShard()
			}
		case last:
			p := leaving[gid]
			if p == nil {
				p = &parcel{next.Num, gid, next.Groups[gid], binary.AppendUvarint([]byte{opInstall}, uint64(next.Num))}
				leaving[gid] = p
				s.parcels = append(s.parcels, p)
			}
			p.command = s.shards[n].append(binary.AppendUvarint(p.command, uint64(n)))
			s.shards[n] = nil
		}
	}
}

// install takes in the shards of a parcel. One that has arrived before, perhaps
// long ago, changes nothing.
func (s *state) install(r *wire.Reader) (answer byte) {
	if answer = s.expects(r); answer != 0 {
		return answer
	}
	for len(r.B) > 0 {
		n, arrived := r.Int(), readShard(r)
		if uint(n) < NShards {
			s.shards[n] = arrived
		}
	}
	return done
}

// expects returns 0 if a parcel is to be installed now, else the answer to it. All
// shards of a parcel arrive at once, so the first tells.
func (s *state) expects(r *wire.Reader) byte {
	num, shards := r.Int(), *r
	switch {
	case num > s.config.Num:
		return notYet
	case num < s.config.Num, !s.coming(shards.Int()):
		return done
	}
	return 0
}

func without(parcels []*parcel, num, gid int) []*parcel {
	var rest []*parcel
	for _, p := range parcels {
		if p.num != num || p.gid != gid {
			rest = append(rest, p)
		}
	}
	return rest
}

// snapshot encodes the state. It will have about this size.
func (s *state) snapshot(size int) []byte {
	b := s.config.append(make([]byte, 0, size))
	for n, shard := range s.shards {
		b = binary.AppendUvarint(b, uint64(s.holder[n]))
		if shard == nil {
			b = append(b, 0)
		} else {
			b = shard.append(append(b, 1))
		}
	}
	for _, p := range s.parcels {
		b = binary.AppendUvarint(binary.AppendUvarint(b, uint64(p.num)), uint64(p.gid))
		b = appendGroups(b, map[int][]string{p.gid: p.servers})
		b = wire.Append(b, p.command)
	}
	return b
}

// restore is snapshot's inverse. It keeps parts of b.
func (s *state) restore(b []byte) error {
	r := wire.Reader{B: b}
	restored := state{gid: s.gid, config: readConfig(&r)}
	for n := range restored.shards {
		restored.holder[n] = r.Int()
		if r.Int() == 1 {
			restored.shards[n] = readShard(&r)
		} else if restored.holder[n] == s.gid && !restored.coming(n) {
			r.Bad = true // the group would have to hand over a shard that it lacks
		}
	}
	for len(r.B) > 0 {
		p := &parcel{num: r.Int(), gid: r.Int()}
		p.servers = readGroups(&r)[p.gid]
		p.command = r.Bytes()
		restored.parcels = append(restored.parcels, p)
	}
	if r.Bad {
		return errors.New("the snapshot of a group is corrupt")
	}
	*s = restored
	return nil
}
