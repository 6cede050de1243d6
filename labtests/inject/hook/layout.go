package hook

import (
	"os"
	"reflect"
	"slices"
	"strings"
	"sync"

	"pontoon.dev/go-shim/trace"
)

// mapped holds the user's names for RPCs and fields. labrun has validated the variable.
var mapped, _ = trace.ParseFieldMap(os.Getenv(trace.FieldsEnv))

// leaf is an exported field of a struct, or of a struct nested in it.
type leaf struct {
	path  string // Outer.Inner
	name  name
	index []int
	typ   reflect.Type
}

// maxNesting is how deep leavesOf follows nested structs.
const maxNesting = 2

func leavesOf(t reflect.Type) []leaf { return appendLeaves(nil, leaf{typ: t}) }

func appendLeaves(all []leaf, outer leaf) []leaf {
	t := pointee(outer.typ)
	if t.Kind() != reflect.Struct {
		return all
	}
	for i := range t.NumField() {
		field := t.Field(i)
		if !field.IsExported() {
			continue
		}
		l := leaf{path: strings.TrimPrefix(outer.path+"."+field.Name, "."), index: append(slices.Clone(outer.index), i), typ: field.Type}
		l.name = nameOf(l.path)
		inner, before := l, len(all)
		if field.Anonymous {
			inner.path = outer.path
		}
		if len(l.index) <= maxNesting && !l.isEntry() {
			all = appendLeaves(all, inner)
		}
		if len(all) == before {
			all = append(all, l)
		}
	}
	return all
}

func pointee(t reflect.Type) reflect.Type {
	if t.Kind() == reflect.Pointer {
		return t.Elem()
	}
	return t
}

// in returns the field of v, or its zero value if a pointer on the way is nil.
func (l leaf) in(v reflect.Value) reflect.Value {
	field, err := v.FieldByIndexErr(l.index)
	if err != nil {
		return reflect.Zero(l.typ)
	}
	return field
}

func (l leaf) isNumber() bool { return reflect.Int <= l.typ.Kind() && l.typ.Kind() <= reflect.Uint64 }
func (l leaf) isBool() bool   { return l.typ.Kind() == reflect.Bool }

func (l leaf) isBytes() bool {
	return l.typ.Kind() == reflect.Slice && l.typ.Elem().Kind() == reflect.Uint8
}

// isEntry reports whether l points to one log entry: a struct that can hold any command.
func (l leaf) isEntry() bool {
	if l.typ.Kind() != reflect.Pointer || l.typ.Elem().Kind() != reflect.Struct {
		return false
	}
	return slices.ContainsFunc(reflect.VisibleFields(l.typ.Elem()), func(f reflect.StructField) bool { return f.Type.Kind() == reflect.Interface })
}

// isEntries reports whether l can hold the entries of an AppendEntries.
func (l leaf) isEntries() bool {
	return l.isEntry() || l.typ.Kind() == reflect.Slice && pointee(l.typ.Elem()).Kind() == reflect.Struct
}

// layout says where a struct type has the fields of Figures 2 and 13.
type layout struct {
	kind    trace.Type
	found   map[trace.Field]leaf
	missing []trace.Field
	yes     string // the value of Success or VoteGranted that means yes
	match   *leaf  // a reply's matchIndex
	tail    *leaf  // the entries that an InstallSnapshot sends after its snapshot
	preVote *leaf  // true in a RequestVote that is a pre-vote
	rest    []leaf // not assigned to any field
}

type layoutKey struct {
	method string
	kind   trace.Type
	typ    reflect.Type
	reply  bool
}

var layouts sync.Map // of *layout by layoutKey

// layoutOf returns the layout of a request, or of the reply to a request of the given
// kind. Method is empty if the RPC is not Raft's.
func layoutOf(method string, kind trace.Type, t reflect.Type, reply bool) *layout {
	key := layoutKey{method, kind, t, reply}
	if l, ok := layouts.Load(key); ok {
		return l.(*layout)
	}
	l := &layout{kind: kind, found: map[trace.Field]leaf{}, yes: "true", rest: leavesOf(t)}
	if !reply && method != "" {
		l.kind = kindOf(method, t.Name(), l.rest)
	}
	switch {
	case l.kind == trace.Other, l.kind == trace.PreVote:
	case reply:
		l.findReply()
	default:
		l.findRequest()
	}
	layouts.Store(key, l)
	return l
}

// kindByName recognises an RPC by the name of its method or of its argument type.
func kindByName(method string) trace.Type {
	method = method[strings.LastIndexByte(method, '.')+1:]
	if kind, ok := mapped.Methods[method]; ok {
		return kind
	}
	switch n := nameOf(method); {
	case n.has("snapshot"):
		return trace.InstallSnapshot
	case n.has("append", "heartbeat"):
		return trace.AppendEntries
	case n.has("prevote", "prevelect", "preelect", "trial"), n.has("vote") && n.has("prev"): // nameOf reads Pre as prev
		return trace.PreVote
	case n.has("vote"):
		return trace.RequestVote
	}
	return trace.Other
}

// kindOf recognises an RPC by its names, and otherwise by the types of its fields.
func kindOf(method, argument string, leaves []leaf) trace.Type {
	if kind := kindByName(method); kind != trace.Other {
		return kind
	}
	has := func(is func(leaf) bool) bool { return slices.ContainsFunc(leaves, is) }
	numbers := len(slices.DeleteFunc(slices.Clone(leaves), func(l leaf) bool { return !l.isNumber() }))
	kind := kindByName(argument)
	switch {
	case has(func(l leaf) bool { return l.name.has("type", "kind") }): // one struct for several RPCs
		return trace.Other
	case kind != trace.Other || numbers < 3:
	case has(leaf.isBytes) && !has(leaf.isEntries):
		kind = trace.InstallSnapshot
	case has(leaf.isEntries) && !has(leaf.isBytes):
		kind = trace.AppendEntries
	case numbers == len(leaves) && has(func(l leaf) bool { return l.name.has("last", "candidate") }) && !has(func(l leaf) bool { return l.name.has("commit") }):
		kind = trace.RequestVote
	}
	for _, other := range mapped.Methods {
		if other == kind { // the user has named the method of this kind
			return trace.Other
		}
	}
	return kind
}
