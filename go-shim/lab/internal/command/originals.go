package command

import (
	"encoding/binary"
	"maps"
	"math/rand/v2"
	"reflect"
	"sync"
	"sync/atomic"
)

// originals keeps each command that was started on this server and does not survive a gob round trip.
// A service may reply through a channel in its command, or recognize its command by a pointer. A Raft
// in Go delivers that very value on the server that started it, and the decoded copy on the others.
type originals struct {
	base     uint64     // added to each number
	mu       sync.Mutex // held during start, so that the numbers ascend in the log
	byNumber map[uint64]any
}

// A number must not match an entry from another server, or from before a restart. All servers of a
// process therefore share one counter, and separate processes start from random bases.
var (
	lastNumber  atomic.Uint64
	processBase = rand.Uint64() >> 1
)

func newOriginals(oneProcess bool) *originals {
	o := &originals{byNumber: map[uint64]any{}}
	if !oneProcess {
		o.base = processBase
	}
	return o
}

// start keeps a command under a new number, and appends the number and the encoding to the log.
func (o *originals) start(command any, encoded []byte, appendToLog func(encoded []byte) bool) {
	o.mu.Lock()
	defer o.mu.Unlock()
	number := o.base + lastNumber.Add(1)
	if appendToLog(append(binary.AppendUvarint([]byte{asNumbered}, number), encoded...)) {
		o.byNumber[number] = command
	}
}

// take returns an entry's original or nil, and its encoding without a number. It also forgets all
// earlier originals, which can no longer be delivered.
func (o *originals) take(encoded []byte) (command any, rest []byte) {
	if len(encoded) == 0 || encoded[0] != asNumbered {
		return nil, encoded
	}
	number, used := binary.Uvarint(encoded[1:])
	o.mu.Lock()
	defer o.mu.Unlock()
	command, isKept := o.byNumber[number]
	if isKept {
		maps.DeleteFunc(o.byNumber, func(older uint64, _ any) bool { return older <= number })
	}
	return command, encoded[1+max(used, 0):]
}

// gobChanges reports whether a service could distinguish v from its decoded copy. gob drops channels,
// functions and unexported fields, creates new pointers, and decodes empty slices and maps as nil.
func gobChanges(v reflect.Value) bool {
	switch v.Kind() {
	case reflect.Chan, reflect.Func, reflect.Pointer:
		return !v.IsNil()
	case reflect.Interface:
		return !v.IsNil() && gobChanges(v.Elem())
	case reflect.Map:
		for entry := v.MapRange(); entry.Next(); {
			if gobChanges(entry.Key()) || gobChanges(entry.Value()) {
				return true
			}
		}
		return !v.IsNil() && v.Len() == 0
	case reflect.Slice, reflect.Array:
		if v.Kind() == reflect.Slice && v.Len() == 0 {
			return !v.IsNil()
		}
		if plain := v.Type().Elem().Kind(); plain <= reflect.Complex128 || plain == reflect.String {
			return false
		}
		for i := range v.Len() {
			if gobChanges(v.Index(i)) {
				return true
			}
		}
	case reflect.Struct:
		for i := range v.NumField() {
			if gobChangesField(v, i) {
				return true
			}
		}
	}
	return false
}

func gobChangesField(v reflect.Value, i int) bool {
	if v.Type().Field(i).IsExported() {
		return gobChanges(v.Field(i))
	}
	return !v.Field(i).IsZero()
}
