package lab

import (
	"bytes"
	"encoding/binary"
	"encoding/gob"
	"errors"
	"fmt"
	"io"
	"reflect"
	"strings"
	"sync"
)

// An encoded command is a byte that names the encoding, then the value. The
// commands that the labs' tests of Raft use have encodings of their own: with
// gob for them too, 20,000 pipelined strings take ten times as long.
const (
	asNil byte = iota
	asInt
	asString
	asBytes
	asGob  // the types as below, then gob's message of the value
	asOurs // a number for what gob leaves out, then one of the above
)

// Gob describes the types in a command before the command. To repeat that in
// every entry makes the log three times as long and each delivery 80 times as
// slow, and the key/value tests of a student's service twice as slow. So the
// description is gob's stream of a blank command with the same types, each
// decoder reads it once, and within one process a number stands for it.

var errDamaged = errors.New("its bytes are corrupt")

// codec turns commands into bytes and back into values of the same type.
type codec struct {
	newEncoder func(io.Writer) Encoder
	newDecoder func(io.Reader) Decoder
	oneProcess bool
	decoders   *decoders
}

// decoders are those that have read a description, by that.
type decoders struct {
	mu    sync.Mutex
	of    map[string]*decoder
	sound map[string]bool // whether a description can be read
}

type decoder struct {
	Decoder
	input bytes.Buffer
}

// described are the descriptions that have numbers in this process.
var described struct {
	mu     sync.Mutex
	number map[string]uint64 // from 1
	list   []string
}

func newCodec(o Options) codec {
	c := codec{o.NewEncoder, o.NewDecoder, o.OneProcess, &decoders{of: map[string]*decoder{}, sound: map[string]bool{}}}
	if c.newEncoder == nil {
		c.newEncoder = func(w io.Writer) Encoder { return gob.NewEncoder(w) }
	}
	if c.newDecoder == nil {
		c.newDecoder = func(r io.Reader) Decoder { return gob.NewDecoder(r) }
	}
	return c
}

// encode fails with gob's error, or the encoder's.
func (c codec) encode(command interface{}) ([]byte, error) {
	switch v := command.(type) {
	case nil:
		return []byte{asNil}, nil
	case int:
		return binary.AppendVarint(append(make([]byte, 0, 1+binary.MaxVarintLen64), asInt), int64(v)), nil
	case string:
		return append(append(make([]byte, 0, 1+len(v)), asString), v...), nil
	case []byte:
		return append(append(make([]byte, 0, 1+len(v)), asBytes), v...), nil
	}
	var b bytes.Buffer
	encoder := c.newEncoder(&b)
	if !c.describe(command, encoder, &b) {
		b.Reset()
		encoder = c.newEncoder(&b)
	}
	description := b.String()
	b.Reset()
	if err := encoder.Encode(&command); err != nil {
		return nil, err
	}
	return append(c.appendDescription([]byte{asGob}, description), b.Bytes()...), nil
}

// describe encodes a blank command, and reports whether the encoder's output can be decoded. A type
// that encodes itself may fail or panic on its zero value. Its commands then have no description.
func (c codec) describe(command interface{}, encoder Encoder, output *bytes.Buffer) (isUsable bool) {
	defer func() { _ = recover() }()
	types := blank(reflect.ValueOf(command)).Interface()
	// The address of the interface, so that gob says which type is inside.
	return encoder.Encode(&types) == nil && c.isSound(output.String())
}

// isSound tells whether a description can be read.
func (c codec) isSound(description string) bool {
	c.decoders.mu.Lock()
	defer c.decoders.mu.Unlock()
	sound, isKnown := c.decoders.sound[description]
	if !isKnown {
		var types interface{}
		sound = c.newDecoder(strings.NewReader(description)).Decode(&types) == nil
		c.decoders.sound[description] = sound
	}
	return sound
}

// appendDescription appends the number of a description, or 0, the length and
// the description itself.
func (c codec) appendDescription(b []byte, description string) []byte {
	if !c.oneProcess {
		return append(binary.AppendUvarint(append(b, 0), uint64(len(description))), description...)
	}
	described.mu.Lock()
	defer described.mu.Unlock()
	n := described.number[description]
	if n == 0 {
		if described.number == nil {
			described.number = map[string]uint64{}
		}
		described.list = append(described.list, description)
		n = uint64(len(described.list))
		described.number[description] = n
	}
	return binary.AppendUvarint(b, n)
}

// cutDescription is appendDescription's inverse.
func cutDescription(b []byte) (description string, rest []byte, err error) {
	n, used := binary.Uvarint(b)
	if used <= 0 {
		return "", nil, errDamaged
	}
	b = b[used:]
	if n == 0 {
		size, used := binary.Uvarint(b)
		if used <= 0 || size > uint64(len(b)-used) {
			return "", nil, errDamaged
		}
		end := used + int(size)
		return string(b[used:end]), b[end:], nil
	}
	described.mu.Lock()
	defer described.mu.Unlock()
	if n > uint64(len(described.list)) {
		return "", nil, errDamaged
	}
	return described.list[n-1], b, nil
}

// decode is encode's inverse. The value shares no memory with b.
func (c codec) decode(b []byte) (command interface{}, err error) {
	if len(b) == 0 {
		return nil, errDamaged
	}
	encoding, b := b[0], b[1:]
	switch encoding {
	case asNil:
		return nil, nil
	case asInt:
		v, used := binary.Varint(b)
		if used <= 0 || used != len(b) {
			return nil, errDamaged
		}
		return int(v), nil
	case asString:
		return string(b), nil
	case asBytes:
		return append([]byte{}, b...), nil
	case asGob:
		return c.decodeGob(b)
	}
	return nil, fmt.Errorf("%w: encoding %d", errDamaged, encoding)
}

func (c codec) decodeGob(b []byte) (command interface{}, err error) {
	description, message, err := cutDescription(b)
	if err != nil {
		return nil, err
	}
	c.decoders.mu.Lock()
	defer c.decoders.mu.Unlock()
	if d := c.decoders.of[description]; d != nil {
		d.input.Write(message)
		if err := d.Decode(&command); err == nil {
			return command, nil
		}
		// The message also describes types, in a slice or map of interfaces, which
		// gob accepts only once of each decoder.
		delete(c.decoders.of, description)
	}
	d := &decoder{}
	d.Decoder = c.newDecoder(&d.input)
	if description != "" {
		d.input.WriteString(description)
		var types interface{}
		if err := d.Decode(&types); err != nil {
			return nil, err
		}
	}
	d.input.Write(message)
	var fresh interface{}
	if err := d.Decode(&fresh); err != nil {
		return nil, err
	}
	c.decoders.of[description] = d
	return fresh, nil
}

// blank returns a value that gob describes as it describes v: it has the same
// types in its interfaces, and nothing else.
func blank(v reflect.Value) reflect.Value {
	b := reflect.New(v.Type()).Elem()
	switch v.Kind() {
	case reflect.Interface:
		if !v.IsNil() {
			b.Set(blank(v.Elem()))
		}
	case reflect.Pointer:
		if !v.IsNil() {
			b.Set(reflect.New(v.Type().Elem()))
			b.Elem().Set(blank(v.Elem()))
		}
	case reflect.Struct:
		for i := range v.NumField() {
			if f := b.Field(i); f.CanSet() && (f.Kind() == reflect.Interface || f.Kind() == reflect.Struct) {
				f.Set(blank(v.Field(i)))
			}
		}
	}
	return b
}

// registerHint tells what to do about gob's refusal of an unregistered type.
func registerHint(command interface{}) string {
	return fmt.Sprintf(": commands of type %T have to be registered, with labgob.Register or gob.Register, and gob must be able to encode them", command)
}
