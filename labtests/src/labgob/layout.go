package labgob

// What the two checks need to know about a type. It is worked out once, without a value.

import (
	"reflect"
	"strings"
)

// A member is a direct part of a type: a field, a key or an element.
type member struct {
	owner, typ reflect.Type
	name       string // of a field
	isDropped  bool   // it is a field that gob does not transmit
}

// membersOf returns nothing for an interface, whose content has a type of its own.
func membersOf(t reflect.Type) []member {
	switch t.Kind() {
	case reflect.Map:
		return []member{{owner: t, typ: t.Elem()}, {owner: t, typ: t.Key()}}
	case reflect.Array, reflect.Ptr, reflect.Slice:
		return []member{{owner: t, typ: t.Elem()}}
	case reflect.Struct:
		fields := make([]member, t.NumField())
		for i := range fields {
			field := t.Field(i)
			fields[i] = member{owner: t, typ: field.Type, name: field.Name, isDropped: !field.IsExported()}
		}
		return fields
	default:
		return nil
	}
}

// newMembers lists the members of all types that root is made of, except for those in seen. It adds
// the types to seen.
func newMembers(root reflect.Type, seen map[reflect.Type]bool) (found []member) {
	if seen[root] {
		return nil
	}
	for pending := []member{{typ: root}}; len(pending) > 0; {
		next := pending[0]
		pending = pending[1:]
		found = append(found, next)
		if !seen[next.typ] {
			seen[next.typ] = true
			pending = append(membersOf(next.typ), pending...)
		}
	}
	return found[1:]
}

// A scalar is the place of a bool, number or string inside a target of Decode.
type scalar struct {
	typ   reflect.Type
	route []int  // the member to take at each step
	name  string // the fields along route, with dots between them
}

// maxRoute reaches the fields of the struct that Decode's argument points to.
const maxRoute = 2

// scalarsOf finds the scalars behind pointers and in structs. It does not look into slices, arrays or maps.
func scalarsOf(root reflect.Type) (found []scalar) {
	for pending := []scalar{{typ: root}}; len(pending) > 0; {
		next := pending[0]
		pending = append(next.inner(), pending[1:]...)
		if isScalar(next.typ.Kind()) {
			found = append(found, next)
		}
	}
	return found
}

func isScalar(kind reflect.Kind) bool {
	return kind == reflect.String || (reflect.Bool <= kind && kind <= reflect.Complex128)
}

// inner returns the places that are one step further.
func (s scalar) inner() (places []scalar) {
	canEnter := s.typ.Kind() == reflect.Ptr || s.typ.Kind() == reflect.Struct
	if !canEnter || len(s.route) == maxRoute {
		return nil
	}
	for i, m := range membersOf(s.typ) {
		route := append(append([]int(nil), s.route...), i)
		places = append(places, scalar{typ: m.typ, route: route, name: strings.Trim(s.name+"."+m.name, ".")})
	}
	return places
}

// isSetIn reports whether a value has something other than zero in this place.
func (s scalar) isSetIn(v reflect.Value) bool {
	for _, i := range s.route {
		switch {
		case v.Kind() == reflect.Struct:
			v = v.Field(i)
		case v.IsNil():
			return false
		default:
			v = v.Elem()
		}
	}
	return !v.IsZero()
}

func (s scalar) label() string {
	if s.name == "" {
		return s.typ.Name()
	}
	return s.name
}
