package hook

import (
	"cmp"
	"fmt"
	"reflect"
	"slices"
	"strconv"
	"strings"

	"pontoon.dev/go-shim/trace"
)

// describe returns the contents of a request or a reply. A request must be described
// before its reply, because it determines the kind of RPC.
func (call *Call) describe(value any, reply bool) trace.Message {
	v := indirect(reflect.ValueOf(value))
	if v.Kind() == reflect.Slice && v.Type().Elem().Kind() == reflect.Uint8 {
		data := v.Bytes()
		m, ok := trace.Describe(call.method, data, reply)
		if !ok {
			m = trace.Message{}
		}
		m.Bytes = len(data)
		return m
	}
	method, kind := "", trace.Other
	if call.service {
		method = call.method
	}
	if call.service && (reply || v.Kind() != reflect.Struct) {
		if kind = call.kind; kind == trace.Other {
			kind = kindByName(method)
		}
	}
	m := trace.Message{Type: kind}
	if v.Kind() == reflect.Struct {
		m = layoutOf(method, kind, v.Type(), reply).read(v)
	} else if v.IsValid() && v.CanInterface() {
		m.Text = shorten(fmt.Sprintf("%+v", v.Interface()))
	}
	if !reply {
		call.kind = m.Type
	}
	return m
}

func indirect(v reflect.Value) reflect.Value {
	for v.Kind() == reflect.Pointer && !v.IsNil() {
		v = v.Elem()
	}
	return v
}

// read extracts the fields of v, a struct of the layout's type.
func (l *layout) read(v reflect.Value) trace.Message {
	if l.preVote != nil && l.preVote.in(v).Bool() {
		return trace.Message{Type: trace.PreVote, Text: show(leavesOf(v.Type()), v)}
	}
	m := trace.Message{Type: l.kind, Text: show(l.rest, v)}
	if l.kind == trace.Other || l.kind == trace.PreVote {
		return m
	}
	missing := l.missing
	for field, at := range l.found {
		switch field {
		case trace.FieldEntryTerm:
		case trace.FieldEntries:
			if !l.readEntries(&m, at.in(v)) {
				missing = append(slices.Clone(missing), trace.FieldEntryTerm)
				m.Text = shorten(strings.TrimSpace(m.Text + " " + at.path + ":[" + paths(leavesOf(at.typ.Elem())) + "]"))
			}
		case trace.FieldSuccess, trace.FieldVoteGranted:
			m.OK = valueText(at.in(v)) == l.yes
		default:
			*m.Number(field) = integer(at.in(v))
		}
	}
	if l.tail != nil {
		m.Entries = l.tail.in(v).Len()
	}
	if l.match != nil {
		m.Index = integer(l.match.in(v))
	}
	if _, request := l.found[trace.FieldEntries]; request && slices.ContainsFunc(l.rest, func(f leaf) bool { return f.holdsSnapshot(v) }) {
		return m // an AppendEntries that also installs a snapshot is not the RPC of Figure 2
	}
	if m.Known = len(missing) == 0; !m.Known {
		m.SetMissing(missing)
	}
	return m
}

func (l leaf) holdsSnapshot(v reflect.Value) bool {
	return l.isBytes() && l.name.has("snap") && l.in(v).Len() > 0
}

// readEntries reads the number of entries and the term of the last one. It returns
// false if there is an entry whose term cannot be found.
func (l *layout) readEntries(m *trace.Message, entries reflect.Value) bool {
	last := entries
	if entries.Kind() == reflect.Slice && entries.Len() > 0 {
		m.Entries, last = entries.Len(), entries.Index(entries.Len()-1)
	} else if entries.Kind() == reflect.Pointer && !entries.IsNil() {
		m.Entries = 1
	} else {
		return true
	}
	term, found := l.found[trace.FieldEntryTerm]
	if last = indirect(last); !found || last.Kind() != reflect.Struct {
		return false
	}
	m.EntriesTerm = integer(term.in(last))
	return true
}

func integer(v reflect.Value) uint64 {
	if v.CanInt() {
		return uint64(v.Int())
	}
	return v.Uint()
}

func paths(leaves []leaf) string {
	all := make([]string, len(leaves))
	for i, l := range leaves {
		all[i] = l.path
	}
	return strings.Join(all, ",")
}

// show formats fields of v as Name:value pairs.
func show(leaves []leaf, v reflect.Value) string {
	var text strings.Builder
	for i, l := range leaves {
		if i > 0 {
			text.WriteByte(' ')
		}
		text.WriteString(l.path + ":" + valueText(l.in(v)))
	}
	return shorten(text.String())
}

// many is the length from which a slice is shown as its length alone.
const many = 9

func valueText(v reflect.Value) string {
	switch kind := v.Kind(); {
	case v.CanInt():
		return strconv.FormatInt(v.Int(), 10)
	case v.CanUint():
		return strconv.FormatUint(v.Uint(), 10)
	case kind == reflect.Bool:
		return strconv.FormatBool(v.Bool())
	case kind == reflect.String:
		return cmp.Or(v.String(), `""`)
	case kind == reflect.Slice && (v.Type().Elem().Kind() == reflect.Uint8 || v.Len() >= many), kind == reflect.Map:
		return fmt.Sprintf("(%d)", v.Len())
	}
	return fmt.Sprintf("%+v", v.Interface())
}
