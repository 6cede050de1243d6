package lines

import (
	"cmp"
	"fmt"
	"reflect"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"pontoon.dev/go-shim/trace"
)

// stateNames match the names of fields, in lower case and without underscores. For the role, see also roleRank.
var stateNames = []struct {
	is   trace.StateField
	name *regexp.Regexp
}{
	{trace.StateTerm, regexp.MustCompile(`^(cur+(ent)?|my)?term(id)?$`)},
	{trace.StateRole, regexp.MustCompile(`^(cur+(ent)?|server|raft|node|peer|my)?(state|role|status|identity)$|^isleader$`)},
	{trace.StateVote, regexp.MustCompile(`^voted?(for|to)(id)?$|^voted?$`)},
	{trace.StateSnapshot, regexp.MustCompile(`^(last)?(included?|snap(shot)?|ss|compact(ed)?|base|first|start)(last)?(included?)?(log)?(index|idx)$|^(log)?(offset|base|index0)$`)},
	{trace.StateCommit, regexp.MustCompile(`^(last|highest|max)?commit+(ed)?(log)?(index|idx|id)?$`)},
	{trace.StateApplied, regexp.MustCompile(`^(last|highest|max)?appl(ied|y)(log)?(index|idx|id)?$`)},
	{trace.StateNext, regexp.MustCompile(`^next(log)?(index(e?s)?|idxs?|indices)?$`)},
	{trace.StateMatch, regexp.MustCompile(`^match(ed)?(log)?(index(e?s)?|idxs?|indices)?$`)},
}

var (
	logName    = regexp.MustCompile(`(?i)log|entr`)
	entryTerm  = regexp.MustCompile(`(?i)term`)
	entryIndex = regexp.MustCompile(`(?i)^(log|entry|command)?_?(index|idx)$`)
	// notState matches the fields and types that hold messages or copies.
	notState = regexp.MustCompile(`(?i)args|reply|request|response|persister|pending|buffer|queue|logger`)
)

// field is a part of Raft's state in one server's struct.
type field struct {
	is          trace.StateField
	name        string
	path        []int // of struct fields, and of the peer where a step is a slice, an array or a map
	peer        int
	term, index int // of a log: the fields of its entries, or -1
	seen        value
	written     bool // a change has been recorded
}

// isUnwritten reports whether f is a single variable that still has the value with which it was found.
func (f *field) isUnwritten() bool { return f.seen.valid && !f.written && f.peer == trace.None }

// value is what a field holds. Of a log it is the length, and the last entry's term and index.
type value struct {
	valid               bool
	number, term, index int64
	text                string // replaces number if it is not empty
	typ                 reflect.Type
}

// findFields searches a struct and the structs of its package that it contains, outer ones first.
func findFields(root reflect.Type, peers int) (found []*field) {
	type place struct {
		typ  reflect.Type
		name string
		path []int
		peer int
	}
	add := func(is trace.StateField, p place) *field {
		f := &field{is: is, name: p.name, path: p.path, peer: p.peer}
		isLog := func(is trace.StateField) bool { return is == trace.StateLogLength || is == trace.StateLogIndex }
		if !slices.ContainsFunc(found, func(o *field) bool { return o.peer == p.peer && (o.is == is || isLog(o.is) && isLog(is)) }) {
			found = append(found, f)
		}
		return f
	}
	bestRole := 0
	for queue := []place{{typ: root, peer: trace.None}}; len(queue) > 0; queue = queue[1:] {
		outer := queue[0]
		for i := range outer.typ.NumField() {
			own := outer.typ.Field(i)
			p := place{pointee(own.Type), strings.TrimPrefix(outer.name+"."+own.Name, "."), append(slices.Clone(outer.path), i), outer.peer}
			places := []place{p}
			if notState.MatchString(own.Name) || len(p.path) > 4 {
				continue
			}
			if k := p.typ.Kind(); p.peer == trace.None && (k == reflect.Slice || k == reflect.Array || k == reflect.Map && p.typ.Key() == reflect.TypeFor[int]()) {
				element := pointee(p.typ.Elem())
				if term, index := fieldOf(element, entryTerm), fieldOf(element, entryIndex); k == reflect.Slice && hasCommand(element) && element.Name() != "ApplyMsg" && (term >= 0 || logName.MatchString(own.Name)) {
					f := add(trace.StateLogLength, p)
					if f.term, f.index = term, index; min(term, index) >= 0 {
						f.is = trace.StateLogIndex
					}
					continue
				}
				places = nil
				for peer := range peers {
					places = append(places, place{element, fmt.Sprintf("%s[%d]", p.name, peer), append(slices.Clone(p.path), peer), peer})
				}
			}
			for _, p := range places {
				is := stateField(own.Name)
				if is != 0 && (is >= trace.StateNext) == (p.peer != trace.None) && isScalar(p.typ) {
					if rank := roleRank(own.Name, p.typ); is != trace.StateRole {
						add(is, p)
					} else if rank > bestRole {
						bestRole, found = rank, slices.DeleteFunc(found, func(f *field) bool { return f.is == is })
						add(is, p)
					}
				} else if p.typ.Kind() == reflect.Struct && p.typ != root && p.typ.PkgPath() == root.PkgPath() && !notState.MatchString(p.typ.Name()) && !hasCommand(p.typ) {
					queue = append(queue, p)
				}
			}
		}
	}
	return found
}

func stateField(name string) trace.StateField {
	name = strings.ToLower(strings.ReplaceAll(name, "_", ""))
	for _, n := range stateNames {
		if n.name.MatchString(name) {
			return n.is
		}
	}
	return 0
}

func pointee(t reflect.Type) reflect.Type {
	if t.Kind() == reflect.Pointer {
		return t.Elem()
	}
	return t
}

// fieldOf returns the first integer field of a struct whose name matches, or -1.
func fieldOf(t reflect.Type, name *regexp.Regexp) int {
	for i := 0; t.Kind() == reflect.Struct && i < t.NumField(); i++ {
		if f := t.Field(i); name.MatchString(f.Name) && (reflect.Zero(f.Type).CanInt() || reflect.Zero(f.Type).CanUint()) {
			return i
		}
	}
	return -1
}

// hasCommand reports whether a struct can be a log entry.
func hasCommand(t reflect.Type) bool {
	for i := 0; t.Kind() == reflect.Struct && i < t.NumField(); i++ {
		if f := t.Field(i); f.Type.Kind() == reflect.Interface && f.Type.NumMethod() == 0 || f.Name == "Command" {
			return true
		}
	}
	return false
}

// wrappedField returns the field that holds the value of a wrapper such as atomic.Int64, or -1.
func wrappedField(t reflect.Type) int {
	for i := range t.NumField() {
		if slices.Contains([]string{"v", "val", "value"}, strings.ToLower(t.Field(i).Name)) {
			return i
		}
	}
	return -1
}

func isScalar(t reflect.Type) bool {
	k := t.Kind()
	return reflect.Bool <= k && k <= reflect.Uint64 || k == reflect.String || k == reflect.Interface || k == reflect.Struct && wrappedField(t) >= 0
}

// update reads the field again, and reports whether it has changed.
func (f *field) update(v reflect.Value) bool {
	for _, step := range f.path {
		switch v = reflect.Indirect(v); {
		case v.Kind() == reflect.Struct:
			v = v.Field(step)
		case v.Kind() == reflect.Map:
			v = v.MapIndex(reflect.ValueOf(step))
		case v.IsValid() && step < v.Len():
			v = v.Index(step)
		default:
			return false
		}
	}
	var now value
	if f.is != trace.StateLogLength && f.is != trace.StateLogIndex {
		now = scalar(v)
	} else if v = reflect.Indirect(v); v.IsValid() {
		now = value{valid: true, number: int64(v.Len()), index: -1}
		if v.Len() > 0 {
			if last := reflect.Indirect(v.Index(v.Len() - 1)); last.IsValid() && f.term >= 0 {
				if now.typ, now.term = last.Type(), scalar(last.Field(f.term)).number; f.index >= 0 {
					now.index = scalar(last.Field(f.index)).number
				}
			}
		}
	}
	if !now.valid || now == f.seen {
		return false
	}
	f.seen = now
	return true
}

func scalar(v reflect.Value) value {
	switch k := v.Kind(); {
	case v.CanInt():
		return value{valid: true, number: v.Int(), typ: v.Type()}
	case v.CanUint():
		return value{valid: true, number: int64(v.Uint()), typ: v.Type()}
	case k == reflect.Bool:
		return value{valid: true, text: strconv.FormatBool(v.Bool())}
	case k == reflect.String:
		return value{valid: true, text: strconv.Quote(v.String())}
	case (k == reflect.Pointer || k == reflect.Interface) && v.IsNil():
		return value{valid: true, text: "nil"}
	case k == reflect.Pointer || k == reflect.Interface:
		return scalar(v.Elem())
	case k == reflect.Struct && wrappedField(v.Type()) >= 0:
		return scalar(v.Field(wrappedField(v.Type())))
	case k == reflect.Struct: // a role may be a type
		return value{valid: true, text: cmp.Or(v.Type().Name(), "struct")}
	}
	return value{}
}

// describe adds the field's latest value to a line.
func (f *field) describe(l trace.Line) trace.Line {
	v := f.seen
	l.Field, l.Name, l.Peer, l.Value, l.Text = f.is, f.name, f.peer, v.number, cmp.Or(v.text, strconv.FormatInt(v.number, 10))
	switch f.is {
	case trace.StateRole:
		if v.text == "" {
			l.Text = cmp.Or(roleName(v), l.Text)
		}
		l.Value = roleOf(l.Text)
	case trace.StateLogLength, trace.StateLogIndex:
		if l.Name = "len(" + f.name + ")"; v.typ != nil && f.index >= 0 {
			l.Text += fmt.Sprintf(" (last entry: index %d, term %d)", v.index, v.term)
		} else if v.typ != nil {
			l.Text += fmt.Sprintf(" (last entry: term %d)", v.term)
		}
		if f.is == trace.StateLogIndex {
			l.Value = v.index
		}
	}
	return l
}
