// Package labgob is encoding/gob with two complaints added. Both are lines on
// standard output; neither changes what is encoded or decoded, nor any error.
//
// Gob silently drops struct fields whose name is not capitalised, so encoding
// or registering a type with such a field draws a complaint, once per type.
//
// Gob does not transmit zero values, so decoding a zero into a variable that
// already holds something keeps the old value. Decoding into a non-zero target
// draws a warning, at most once per process.
//
// All functions may be called from any goroutine; one encoder or decoder
// belongs to one goroutine at a time, as with gob.
//
// The interface and the two checks are adapted from MIT 6.824/6.5840.
package labgob

import (
	"encoding/gob"
	"fmt"
	"io"
	"reflect"
	"sync"
)

var (
	mu         sync.Mutex
	errorCount int // complaints so far, printed or not
	checked    = map[reflect.Type]bool{}
	scalars    = map[reflect.Type][]scalar{}
)

// LabEncoder is a gob.Encoder that checks the type of every value it encodes.
type LabEncoder struct {
	gob *gob.Encoder
}

// NewEncoder returns an encoder that writes to w.
func NewEncoder(w io.Writer) *LabEncoder {
	return &LabEncoder{gob: gob.NewEncoder(w)}
}

// Encode checks the type of v and encodes it. Its errors are gob's.
func (enc *LabEncoder) Encode(v interface{}) error {
	checkType(reflect.TypeOf(v))
	return enc.gob.Encode(v)
}

// EncodeValue is Encode for a value held by reflection.
func (enc *LabEncoder) EncodeValue(v reflect.Value) error {
	if v.IsValid() {
		checkType(v.Type())
	}
	return enc.gob.EncodeValue(v)
}

// LabDecoder is a gob.Decoder that checks every target it decodes into.
type LabDecoder struct {
	gob *gob.Decoder
}

// NewDecoder returns a decoder that reads from r.
func NewDecoder(r io.Reader) *LabDecoder {
	return &LabDecoder{gob: gob.NewDecoder(r)}
}

// Decode checks the type and the present value of v, which is a pointer to the
// target, and decodes into it. Its errors are gob's.
func (dec *LabDecoder) Decode(v interface{}) error {
	for _, s := range checkType(reflect.TypeOf(v)) {
		if s.isSetIn(reflect.ValueOf(v)) {
			warnNonDefault(s.label())
		}
	}
	return dec.gob.Decode(v)
}

// Register checks the type of v and records it with gob, so that it may travel
// inside an interface value.
func Register(v interface{}) {
	checkType(reflect.TypeOf(v))
	gob.Register(v)
}

// RegisterName is Register under a name of the caller's choice.
func RegisterName(name string, v interface{}) {
	checkType(reflect.TypeOf(v))
	gob.RegisterName(name, v)
}

// checkType reports the lower-case fields of a type that is new, and returns its scalars.
func checkType(t reflect.Type) []scalar {
	if t == nil {
		return nil
	}
	mu.Lock()
	defer mu.Unlock()
	for _, m := range newMembers(t, checked) {
		if m.isDropped {
			fmt.Printf("labgob error: lower-case field %s of %s is dropped by gob; capitalise it\n", m.name, m.owner)
			errorCount++
		}
	}
	found, known := scalars[t]
	if !known {
		found = scalarsOf(t)
		scalars[t] = found
	}
	return found
}

func warnNonDefault(name string) {
	mu.Lock()
	defer mu.Unlock()
	if errorCount == 0 {
		fmt.Printf("labgob warning: Decoding into a non-default variable/field %s: where the sender has a zero, the old value stays\n", name)
	}
	errorCount++
}
