// Package forward has the requests that a server sends to its leader on behalf of a caller, and the
// state that gives each of them one effect on a transport that loses, duplicates and reorders them.
//
// The sender first gets a session number with a hello. It then has one numbered batch of commands in
// flight on each of a few lanes, and repeats it until it gets the receipt. The leader appends a batch
// once and keeps the latest receipt of each lane (Sessions). The sender matches the receipt with the
// entries that it applies (Tracker). Batches on different lanes are appended in any order, so the
// commands that must keep theirs have only one batch in flight (see Tracker.Add).
package forward

import (
	"bytes"
	"encoding/binary"

	"pontoon.dev/go-shim/internal/wire"
)

// marker is the first byte of a Message. A message of the core begins with its version.
const marker = 0xfe

// Lanes is the number of batches that a sender may have in flight. It is a part of the protocol.
const Lanes = 8

// Kind is the type of a request.
type Kind uint64

// The kinds. A reply to any request has the kind Reply.
const (
	Reply Kind = iota + 1
	Commands
	Join
)

// Status is the outcome of a request.
type Status uint64

// The statuses. A rejection of commands applies to the ones that have no index in the reply.
const (
	OK         Status = iota
	Unknown           // the receiver does not have the session, so an earlier copy may have had an effect
	NotLeader         // Member is the leader, if its ID is not the receiver's
	Overloaded        // the leader's backlog is full
	Pending           // the join is in progress
	Failed            // the join has failed, with Causes and Text
)

// Member is a raft.Member.
type Member struct {
	ID      uint64
	Address string
	Learner bool
	Data    string
}

// Message is a request or a reply. Each uses only some of the fields.
type Message struct {
	Kind          Kind
	From, Cluster uint64
	Session       uint64
	Sequence      uint64 // of a batch within its session; modulo Lanes, its lane
	Term          uint64 // the commands may be appended only in this term
	Commands      [][]byte
	Member        Member

	Status  Status
	Indexes []uint64 // of the appended commands or the finished join; in the reply to a hello, the members' version
	Causes  uint64   // one bit for each of the errors that package raft lists
	Text    string   // after a hello or commands, why the receiver could not serve as leader

	// Applied is the receiver's applied index, in the reply to a hello.
	Applied uint64
	// IsStalled is true, in the reply to a hello, if the receiver leads and cannot commit.
	IsStalled bool
	// DeclinesOffer is true, in the reply to a hello, if the receiver has no obstacle, but a leader that can
	// serve should not transfer to it.
	DeclinesOffer bool
}

// These are the bits of the byte after Applied.
const (
	stalledFlag = 1 << iota
	declinesOfferFlag
)

func (m *Message) flags() (flags byte) {
	if m.IsStalled {
		flags |= stalledFlag
	}
	if m.DeclinesOffer {
		flags |= declinesOfferFlag
	}
	return flags
}

// IsMessage reports whether b claims to be a Message.
func IsMessage(b []byte) bool { return len(b) > 0 && b[0] == marker }

// Encode returns the marker and the fields as varints and strings. A later version may append fields.
func (m *Message) Encode() []byte {
	size, learner := 128, uint64(0)
	for _, command := range m.Commands {
		size += len(command) + binary.MaxVarintLen32
	}
	if m.Member.Learner {
		learner = 1
	}
	b := append(make([]byte, 0, size), marker)
	for _, number := range [...]uint64{uint64(m.Kind), m.From, m.Cluster, m.Session, m.Sequence, m.Term, uint64(m.Status), m.Causes, m.Member.ID, learner} {
		b = binary.AppendUvarint(b, number)
	}
	b = wire.Append(wire.Append(wire.Append(b, m.Member.Address), m.Member.Data), m.Text)
	b = binary.AppendUvarint(b, uint64(len(m.Indexes)))
	for _, index := range m.Indexes {
		b = binary.AppendUvarint(b, index)
	}
	b = binary.AppendUvarint(b, uint64(len(m.Commands)))
	for _, command := range m.Commands {
		b = wire.Append(b, command)
	}
	if m.Kind == Reply {
		b = append(binary.AppendUvarint(b, m.Applied), m.flags())
	}
	return b
}

// Decode reads what Encode wrote. The commands are parts of b.
func Decode(b []byte) (m Message, ok bool) {
	if !IsMessage(b) {
		return m, false
	}
	r := wire.Reader{B: b[1:]}
	m.Kind, m.From, m.Cluster, m.Session, m.Sequence, m.Term = Kind(r.Uvarint()), r.Uvarint(), r.Uvarint(), r.Uvarint(), r.Uvarint(), r.Uvarint()
	m.Status, m.Causes, m.Member.ID, m.Member.Learner = Status(r.Uvarint()), r.Uvarint(), r.Uvarint(), r.Uvarint() != 0
	m.Member.Address, m.Member.Data, m.Text = string(r.Bytes()), string(r.Bytes()), string(r.Bytes())
	indexes := r.Uvarint()
	for range min(indexes, batchCommands) {
		m.Indexes = append(m.Indexes, r.Uvarint())
	}
	commands := r.Uvarint()
	for range min(commands, batchCommands) {
		m.Commands = append(m.Commands, r.Bytes())
	}
	// A server of the previous release omits the fields that its reply does not need.
	if m.Kind == Reply && len(r.B) > 0 {
		m.Applied = r.Uvarint()
	}
	if m.Kind == Reply && len(r.B) > 0 {
		m.IsStalled, m.DeclinesOffer = r.B[0]&stalledFlag != 0, r.B[0]&declinesOfferFlag != 0
	}
	return m, !r.Bad && max(indexes, commands) <= batchCommands
}

// longZero is bincode's longest form of the number 0, which the core reads but never writes.
var longZero = []byte{253, 0, 0, 0, 0, 0, 0, 0, 0}

// helloBytesMax is more than the length of any hello.
const helloBytesMax = 64

// Hello turns a probe of the core into a hello, by writing its last field, a zero, in the long form.
// That form is a part of the protocol.
func Hello(probe []byte) []byte { return append(bytes.Clone(probe[:len(probe)-1]), longZero...) }

// MayBeHello reports whether a request is a hello, provided that it is a PreVote.
func MayBeHello(request []byte) bool {
	return len(request) <= helloBytesMax && bytes.HasSuffix(request, longZero)
}
