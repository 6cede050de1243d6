package core

import (
	"encoding/binary"
	"fmt"
	"slices"
)

// Membership is who belongs to a cluster, as the core stores it with a snapshot. While a
// change is in progress, a majority of the Outgoing voters is needed, too.
type Membership struct {
	Voters, Outgoing, Learners []uint64 // in ascending order
	Demoted                    []uint64 // Outgoing voters that become learners when the change ends
	Removed                    []uint64 // their numbers are never used again
	AutoLeave                  bool     // the leader ends the change by itself
}

// Standing is what a server becomes.
type Standing byte

// The standings.
const (
	Removed Standing = 0
	Voter   Standing = 1
	Learner Standing = 2
)

// Transition is how a change takes effect.
type Transition byte

// The transitions.
const (
	Auto     Transition = 0 // in one step if only one server changes, else as Implicit
	Implicit Transition = 1 // by a joint configuration, which the leader ends
	Explicit Transition = 2 // by a joint configuration, which a change without steps ends
	Carrier  Transition = 3 // not a change: the stored entry holds the storage's identity
)

// Change is an entry that changes the membership.
type Change struct {
	Transition Transition
	Steps      []ChangeStep
	Context    []byte // the host's own
}

// ChangeStep is what becomes of one server.
type ChangeStep struct {
	ID       uint64
	Standing Standing
}

// serverBytes is the length of a server in both encodings: its number and what it is.
const serverBytes = 9

func (m *Membership) lists() [5]*[]uint64 {
	return [...]*[]uint64{&m.Voters, &m.Outgoing, &m.Learners, &m.Demoted, &m.Removed}
}

// Encode writes what PontoonSnapshot.members describes.
func (m *Membership) Encode() []byte {
	seats := map[uint64]byte{}
	for bit, list := range m.lists() {
		for _, id := range *list {
			seats[id] |= 1 << bit
		}
	}
	ids := make([]uint64, 0, len(seats))
	for id := range seats {
		ids = append(ids, id)
	}
	slices.Sort(ids)
	b := make([]byte, 1, 1+serverBytes*len(ids))
	if m.AutoLeave {
		b[0] = 1
	}
	for _, id := range ids {
		b = append(binary.LittleEndian.AppendUint64(b, id), seats[id])
	}
	return b
}

// DecodeMembership reads what Encode writes; of no bytes it makes the zero Membership.
func DecodeMembership(b []byte) (Membership, error) {
	var m Membership
	if len(b) == 0 {
		return m, nil
	}
	if b[0] > 1 || len(b)%serverBytes != 1 {
		return m, fmt.Errorf("a membership of %d bytes is corrupt", len(b))
	}
	m.AutoLeave = b[0] == 1
	for b = b[1:]; len(b) > 0; b = b[serverBytes:] {
		id := binary.LittleEndian.Uint64(b)
		for bit, list := range m.lists() {
			if b[8]&(1<<bit) != 0 {
				*list = append(*list, id)
			}
		}
	}
	return m, nil
}

// Encode writes what PONTOON_ENTRY_CHANGE describes.
func (c *Change) Encode() []byte {
	b := make([]byte, 0, 5+serverBytes*len(c.Steps)+len(c.Context))
	b = append(b, byte(c.Transition))
	b = binary.LittleEndian.AppendUint32(b, uint32(len(c.Steps)))
	for _, step := range c.Steps {
		b = append(binary.LittleEndian.AppendUint64(b, step.ID), byte(step.Standing))
	}
	return append(b, c.Context...)
}

// DecodeChange reads what Encode writes. Context is part of b.
func DecodeChange(b []byte) (Change, error) {
	damaged := fmt.Errorf("a membership change of %d bytes is corrupt", len(b))
	if len(b) < 5 {
		return Change{}, damaged
	}
	c := Change{Transition: Transition(b[0])}
	count := int(binary.LittleEndian.Uint32(b[1:]))
	if b = b[5:]; count > len(b)/serverBytes {
		return Change{}, damaged
	}
	for range count {
		c.Steps = append(c.Steps, ChangeStep{binary.LittleEndian.Uint64(b), Standing(b[8])})
		b = b[serverBytes:]
	}
	c.Context = b
	return c, nil
}
