package command

import (
	"bytes"
	"encoding/binary"
	"reflect"
	"strings"
	"sync"
)

// A gob stream describes a value's types before the value. Repeating that in every entry makes the log
// three times as long and each delivery 80 times as slow. An entry therefore has two parts:
//
//   - The description is the gob stream of a blank command with the same types. Each decoder reads it
//     once. With Options.OneProcess, the entry has only its number.
//   - The message is what the same stream continues with for the command itself.

// gobCodec encodes commands of any registered type.
type gobCodec struct {
	Options

	mu         sync.Mutex
	decoders   map[string]*decoder // by the description that each has read
	isReadable map[string]bool     // by description
}

type decoder struct {
	Decoder
	input bytes.Buffer
}

// descriptions numbers the descriptions of this process, from 1.
var descriptions = struct {
	mu     sync.Mutex
	number map[string]uint64
	list   []string
}{number: map[string]uint64{}}

func newGobCodec(o Options) *gobCodec {
	return &gobCodec{Options: o, decoders: map[string]*decoder{}, isReadable: map[string]bool{}}
}

// appendTo appends a command's description and message to b.
func (c *gobCodec) appendTo(b []byte, command any) ([]byte, error) {
	var stream bytes.Buffer
	encoder := c.NewEncoder(&stream)
	if !c.describe(command, encoder, &stream) {
		stream.Reset()
		encoder = c.NewEncoder(&stream)
	}
	description := stream.String()
	stream.Reset()
	if err := encoder.Encode(&command); err != nil {
		return nil, err
	}
	return append(c.appendDescription(b, description), stream.Bytes()...), nil
}

// describe encodes a blank command, and reports whether the encoder's output can be decoded. A type
// that encodes itself may fail or panic on its zero value. Its commands then have no description.
func (c *gobCodec) describe(command any, encoder Encoder, output *bytes.Buffer) (isUsable bool) {
	defer func() { _ = recover() }()
	types := blank(reflect.ValueOf(command)).Interface()
	// Given the address of an interface, gob also encodes the type inside it.
	return encoder.Encode(&types) == nil && c.canRead(output.String())
}

// canRead reports whether a description can be decoded.
func (c *gobCodec) canRead(description string) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	isReadable, isKnown := c.isReadable[description]
	if !isKnown {
		var types any
		isReadable = c.NewDecoder(strings.NewReader(description)).Decode(&types) == nil
		c.isReadable[description] = isReadable
	}
	return isReadable
}

// appendDescription appends either the description's number, or 0, its length and its bytes.
func (c *gobCodec) appendDescription(b []byte, description string) []byte {
	if !c.OneProcess {
		return append(binary.AppendUvarint(append(b, 0), uint64(len(description))), description...)
	}
	descriptions.mu.Lock()
	defer descriptions.mu.Unlock()
	n := descriptions.number[description]
	if n == 0 {
		descriptions.list = append(descriptions.list, description)
		n = uint64(len(descriptions.list))
		descriptions.number[description] = n
	}
	return binary.AppendUvarint(b, n)
}

// cutDescription is the inverse of appendDescription.
func cutDescription(b []byte) (description string, rest []byte, err error) {
	n, used := binary.Uvarint(b)
	if used <= 0 {
		return "", nil, errCorrupt
	}
	b = b[used:]
	if n == 0 {
		size, used := binary.Uvarint(b)
		if used <= 0 || size > uint64(len(b)-used) {
			return "", nil, errCorrupt
		}
		end := used + int(size)
		return string(b[used:end]), b[end:], nil
	}
	descriptions.mu.Lock()
	defer descriptions.mu.Unlock()
	if n > uint64(len(descriptions.list)) {
		return "", nil, errCorrupt
	}
	return descriptions.list[n-1], b, nil
}

// decode is the inverse of appendTo.
func (c *gobCodec) decode(b []byte) (command any, err error) {
	description, message, err := cutDescription(b)
	if err != nil {
		return nil, err
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if d := c.decoders[description]; d != nil {
		d.input.Write(message)
		if err := d.Decode(&command); err == nil {
			return command, nil
		}
		// A message with a slice or map of interfaces describes further types, and a decoder
		// accepts each description only once. Start again with a new decoder.
		delete(c.decoders, description)
	}
	d := &decoder{}
	d.Decoder = c.NewDecoder(&d.input)
	if description != "" {
		d.input.WriteString(description)
		var types any
		if err := d.Decode(&types); err != nil {
			return nil, err
		}
	}
	d.input.Write(message)
	var fresh any
	if err := d.Decode(&fresh); err != nil {
		return nil, err
	}
	c.decoders[description] = d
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
