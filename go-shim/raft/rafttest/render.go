package rafttest

import (
	"bytes"
	"fmt"
	"iter"
	"reflect"
	"slices"
	"strconv"
	"sync"
	"time"

	"pontoon.dev/go-shim/raft"
)

// render returns a canonical text of a value: equal states have equal texts, whatever the order of
// their maps and the addresses of their parts.
func render(value any) []byte {
	r := renderer{pointers: map[pointer]bool{}}
	return r.append(nil, reflect.ValueOf(&value).Elem())
}

type renderer struct {
	// pointers are in progress, or lead to a cycle. Other pointers are rendered again at each use,
	// so that it does not matter whether two equal parts are shared.
	pointers map[pointer]bool
	cycles   int // how many references to a value in progress were found
}

type pointer struct {
	address uintptr
	target  reflect.Type
}

var (
	timeType    = reflect.TypeFor[time.Time]()
	syncMapType = reflect.TypeFor[sync.Map]()
	nodeType    = reflect.TypeFor[raft.Node]()
)

// isState reports whether a type can hold replicated state. Locks, loggers and the like cannot.
func isState(t reflect.Type) bool {
	if t.Kind() == reflect.Pointer {
		t = t.Elem()
	}
	switch t.Kind() {
	case reflect.Func, reflect.Chan, reflect.UnsafePointer:
		return false
	}
	switch t.PkgPath() {
	case "sync":
		return t == syncMapType
	case "log", "log/slog", "testing", "context", "os":
		return false
	}
	return t != nodeType
}

// exposed returns a value that is addressable and whose unexported fields can be read in full.
func exposed(v reflect.Value) reflect.Value {
	if v.CanAddr() {
		return reflect.NewAt(v.Type(), v.Addr().UnsafePointer()).Elem()
	}
	copied := reflect.New(v.Type()).Elem()
	copied.Set(v)
	return copied
}

func (r *renderer) append(text []byte, v reflect.Value) []byte {
	switch {
	case !v.IsValid():
		return append(text, "nil"...)
	case v.CanInt():
		return strconv.AppendInt(text, v.Int(), 10)
	case v.CanUint():
		return strconv.AppendUint(text, v.Uint(), 10)
	case v.CanFloat():
		return strconv.AppendFloat(text, v.Float()+0, 'g', -1, 64) // adding 0 drops the sign of -0, as gob does
	case v.CanComplex():
		return fmt.Append(text, v.Complex())
	case v.Kind() == reflect.Bool:
		return strconv.AppendBool(text, v.Bool())
	case v.Kind() == reflect.String:
		return strconv.AppendQuote(text, v.String())
	case !isState(v.Type()):
		return append(text, '_')
	}
	switch v.Kind() {
	case reflect.Interface:
		if err, ok := v.Interface().(error); ok { // an error may hold a stack trace
			return fmt.Appendf(text, "error(%q)", err)
		}
		return r.append(text, v.Elem())
	case reflect.Pointer:
		return r.follow(text, v, func() []byte { return r.append(text, v.Elem()) })
	case reflect.Map:
		return r.follow(text, v, func() []byte { return r.appendMap(text, v.Seq2()) })
	case reflect.Struct:
		return r.appendStruct(text, exposed(v))
	}
	if v.Kind() == reflect.Slice && v.Type().Elem().Kind() == reflect.Uint8 {
		return strconv.AppendQuote(text, string(v.Bytes()))
	}
	text = append(text, '[')
	for i := range v.Len() {
		if i > 0 {
			text = append(text, ' ')
		}
		text = r.append(text, v.Index(i))
	}
	return append(text, ']')
}

// follow calls target for the text of a pointer or map, unless that would go round a cycle.
func (r *renderer) follow(text []byte, v reflect.Value, target func() []byte) []byte {
	if v.IsNil() {
		return target()
	}
	p := pointer{v.Pointer(), v.Type()}
	if r.pointers[p] {
		r.cycles++
		return append(text, '^')
	}
	r.pointers[p] = true
	before := r.cycles
	if text = target(); r.cycles == before {
		delete(r.pointers, p)
	}
	return text
}

func (r *renderer) appendStruct(text []byte, v reflect.Value) []byte {
	switch t := v.Type(); {
	case t == timeType:
		return v.Interface().(time.Time).UTC().AppendFormat(text, time.RFC3339Nano)
	case t == syncMapType:
		return r.appendMap(text, func(yield func(key, value reflect.Value) bool) {
			v.Addr().Interface().(*sync.Map).Range(func(key, value any) bool { return yield(reflect.ValueOf(key), reflect.ValueOf(value)) })
		})
	case t.PkgPath() == "sync/atomic" && v.Addr().MethodByName("Load").IsValid():
		return r.append(text, v.Addr().MethodByName("Load").Call(nil)[0])
	}
	text = append(text, '{')
	begin := len(text)
	for i := range v.NumField() {
		field := v.Type().Field(i)
		if !isState(field.Type) {
			continue
		}
		if len(text) > begin {
			text = append(text, ' ')
		}
		text = r.append(append(append(text, field.Name...), ':'), exposed(v.Field(i)))
	}
	return append(text, '}')
}

func (r *renderer) appendMap(text []byte, entries iter.Seq2[reflect.Value, reflect.Value]) []byte {
	type entry struct {
		key   []byte
		value reflect.Value
	}
	var sorted []entry
	for key, value := range entries {
		sorted = append(sorted, entry{r.append(nil, key), value})
	}
	slices.SortFunc(sorted, func(a, b entry) int {
		if order := bytes.Compare(a.key, b.key); order != 0 {
			return order
		}
		return bytes.Compare(r.append(nil, a.value), r.append(nil, b.value)) // keys that point to equal values
	})
	text = append(text, '{')
	for i, e := range sorted {
		if i > 0 {
			text = append(text, ' ')
		}
		text = r.append(append(append(text, e.key...), ':'), e.value)
	}
	return append(text, '}')
}

// excerpts returns the parts of two texts around their first difference.
func excerpts(a, b []byte) (string, string) {
	const context = 80
	at := 0
	for at < min(len(a), len(b)) && a[at] == b[at] {
		at++
	}
	cut := func(text []byte) string {
		from, to := max(at-context, 0), min(at+context, len(text))
		part := string(bytes.ToValidUTF8(text[from:to], nil))
		if from > 0 {
			part = "…" + part
		}
		if to < len(text) {
			part += "…"
		}
		return part
	}
	return cut(a), cut(b)
}
