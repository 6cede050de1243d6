package rsm

import (
	"encoding/binary"

	"pontoon.dev/go-shim/internal/wire"
)

// kind is what a command does, in the two low bits of its first varint.
type kind uint64

const (
	plain kind = iota // body: executed each time it is committed
	once              // client, serial, body
	open              // limit: begins a session
	end               // client: ends a session
)

// command is a decoded entry.
type command struct {
	kind   kind
	client uint64 // once, end
	serial uint64 // once
	limit  uint64 // open: how many sessions there may be
	body   []byte // plain, once
}

// maxClient is the largest number of a client: it shares a varint with the kind.
const maxClient = 1<<62 - 1

// headBytesMax is the most that precedes the body.
const headBytesMax = 2 * binary.MaxVarintLen64

func (c command) appendHead(b []byte) []byte {
	b = binary.AppendUvarint(b, c.client<<2|uint64(c.kind))
	switch c.kind {
	case once:
		b = binary.AppendUvarint(b, c.serial)
	case open:
		b = binary.AppendUvarint(b, c.limit)
	}
	return b
}

// size returns the length of encode's result.
func (c command) size() int { return len(c.appendHead(make([]byte, 0, headBytesMax))) + len(c.body) }

func (c command) encode() []byte {
	return append(c.appendHead(make([]byte, 0, headBytesMax+len(c.body))), c.body...)
}

// decode is encode's inverse. The body is a part of b.
func decode(b []byte) (command, error) {
	r := wire.Reader{B: b}
	head := r.Uvarint()
	c := command{kind: kind(head & 3), client: head >> 2}
	switch c.kind {
	case once:
		c.serial = r.Uvarint()
	case open:
		c.limit = r.Uvarint()
	}
	c.body = r.B
	if r.Bad || len(c.body) > 0 && c.kind >= open {
		return command{}, ErrCommand
	}
	return c, nil
}
