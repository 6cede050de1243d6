// Package command turns the labs' commands, which are Go values, into the bytes of log entries and back.
//
// Codec.Start encodes a command on the goroutine that proposes it. Codec.Committed returns the value
// to deliver, on the goroutine that sends on applyCh. gob.go encodes all but the simplest types, and
// originals.go keeps the values that gob would change.
package command

import (
	"encoding/binary"
	"encoding/gob"
	"errors"
	"fmt"
	"io"
	"reflect"
	"unsafe"
)

// An encoded command is one of these bytes, then the value. The types that the labs' Raft tests use
// have their own encodings: with gob, 20,000 pipelined strings take ten times as long.
const (
	asNil byte = iota
	asInt
	asString
	asBytes
	asGob      // the description of its types, then gob's message of the value
	asNumbered // the number of its original, then one of the above
)

var errCorrupt = errors.New("its bytes are corrupt")

// Encoder is a gob encoder or a wrapper of one.
type Encoder interface{ Encode(value any) error }

// Decoder is a gob decoder or a wrapper of one.
type Decoder interface{ Decode(value any) error }

// Options configures a Codec. The fields are those of lab.Options, and may be zero.
type Options struct {
	NewEncoder func(io.Writer) Encoder
	NewDecoder func(io.Reader) Decoder
	OneProcess bool
}

// Codec encodes and decodes the commands of one server. Its methods may be called from any goroutine.
type Codec struct {
	gob       *gobCodec
	originals *originals
}

// NewCodec returns the Codec of a new server.
func NewCodec(o Options) *Codec {
	if o.NewEncoder == nil {
		o.NewEncoder = func(w io.Writer) Encoder { return gob.NewEncoder(w) }
	}
	if o.NewDecoder == nil {
		o.NewDecoder = func(r io.Reader) Decoder { return gob.NewDecoder(r) }
	}
	return &Codec{gob: newGobCodec(o), originals: newOriginals(o.OneProcess)}
}

// Start encodes a command and passes the bytes to appendToLog, which reports whether it appended them.
// If gob would change the command, Start keeps the original for Committed. It fails only if the command
// cannot be encoded.
func (c *Codec) Start(command any, appendToLog func(encoded []byte) bool) error {
	encoded, err := c.Encode(command)
	switch {
	case err != nil:
		return fmt.Errorf("%w: commands of type %T have to be registered, with labgob.Register or gob.Register, "+
			"and gob must be able to encode them", err, command)
	case encoded[0] == asGob && gobChanges(reflect.ValueOf(command)):
		c.originals.start(command, encoded, appendToLog)
	default:
		appendToLog(encoded)
	}
	return nil
}

// Committed returns the value to deliver for an entry that Start encoded on any server: the original if
// this Codec has kept it, and otherwise a decoded copy. Call it in the order of the log. The value may
// share memory with encoded, which must not change afterwards.
func (c *Codec) Committed(encoded []byte) (any, error) {
	if len(encoded) > 1 && encoded[0] == asString {
		return unsafe.String(&encoded[1], len(encoded)-1), nil
	}
	original, encoded := c.originals.take(encoded)
	if original != nil {
		return original, nil
	}
	return c.Decode(encoded)
}

// Encode returns the encoding of a command, which is never empty, or the encoder's error.
func (c *Codec) Encode(command any) ([]byte, error) {
	switch v := command.(type) {
	case nil:
		return []byte{asNil}, nil
	case int:
		return binary.AppendVarint(append(make([]byte, 0, 1+binary.MaxVarintLen64), asInt), int64(v)), nil
	case string:
		return append(append(make([]byte, 0, 1+len(v)), asString), v...), nil
	case []byte:
		return append(append(make([]byte, 0, 1+len(v)), asBytes), v...), nil
	default:
		return c.gob.appendTo([]byte{asGob}, command)
	}
}

// Decode is the inverse of Encode. The value shares no memory with b.
func (c *Codec) Decode(b []byte) (any, error) {
	if len(b) == 0 {
		return nil, errCorrupt
	}
	encoding, b := b[0], b[1:]
	switch encoding {
	case asNil:
		return nil, nil
	case asInt:
		v, used := binary.Varint(b)
		if used <= 0 || used != len(b) {
			return nil, errCorrupt
		}
		return int(v), nil
	case asString:
		return string(b), nil
	case asBytes:
		return append([]byte{}, b...), nil
	case asGob:
		return c.gob.decode(b)
	}
	return nil, fmt.Errorf("%w: encoding %d", errCorrupt, encoding)
}
