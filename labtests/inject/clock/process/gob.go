package process

import (
	"encoding/gob"
	"reflect"
	"sync"
	"sync/atomic"
)

// encoding/gob has one table of registered types, and a real process has its own. A server that
// registers a type too late, or leaves that to another process, must not pass because of this.

// typeSet is a set of types that were passed to gob.Register.
type typeSet struct {
	members sync.Map
	size    atomic.Int32
}

func (s *typeSet) add(t reflect.Type) {
	if _, known := s.members.LoadOrStore(t, true); !known {
		s.size.Add(1)
	}
}

func (s *typeSet) has(t reflect.Type) bool {
	_, ok := s.members.Load(t)
	return ok
}

// The types that were registered during initialization, and those that only some processes did.
var everywhere, somewhere typeSet

// Registered records that the calling simulated process registers the argument's type with
// encoding/gob, and returns the argument. [Coded] uses these records to detect a process that uses
// a type without registering it. The labrun tool rewrites gob.Register(v) to
// gob.Register(Registered(v)).
func Registered(value any) any {
	if value == nil {
		return nil
	}
	switch t, p := baseType(reflect.TypeOf(value)), current().process; {
	case p == nil:
		everywhere.add(t)
	case !everywhere.has(t):
		somewhere.add(t)
		p.types.add(t)
	}
	return value
}

func baseType(t reflect.Type) reflect.Type {
	for t.Kind() == reflect.Pointer {
		t = t.Elem()
	}
	return t
}

// Coded detects a missing call of gob.Register. All simulated processes share gob's table of types,
// so one process's registration could hide that another process lacks it.
//
// The argument is a value that was just encoded or decoded, or its reflect.Value. If it contains a
// type that only other processes have registered, Coded stops the test: see [Unsupported].
func Coded(value any) {
	p := current().process
	if p == nil || p.types.size.Load() == somewhere.size.Load() {
		return
	}
	v, ok := value.(reflect.Value)
	if !ok {
		v = reflect.ValueOf(value)
	}
	if t := p.unregistered(v); t != nil {
		Check()
		unsupported("a process encodes or decodes the type %v, which it has not passed to labgob.Register", t)
	}
}

// unregistered returns the type of an interface value in v that only other processes know.
func (p *Process) unregistered(v reflect.Value) (t reflect.Type) {
	if !v.IsValid() || v.Type().Implements(reflect.TypeFor[gob.GobEncoder]()) {
		return nil
	}
	switch v.Kind() {
	case reflect.Interface:
		if !v.IsNil() {
			if t := baseType(v.Elem().Type()); somewhere.has(t) && !p.types.has(t) && t.PkgPath() != "" {
				return t
			}
		}
		return p.unregistered(v.Elem())
	case reflect.Pointer:
		return p.unregistered(v.Elem())
	case reflect.Struct:
		for i := 0; i < v.NumField() && t == nil; i++ {
			if field := v.Field(i); field.CanInterface() { // exported
				t = p.unregistered(field)
			}
		}
	case reflect.Slice, reflect.Array:
		for i := 0; i < v.Len() && t == nil && v.Type().Elem().Kind() != reflect.Uint8; i++ {
			t = p.unregistered(v.Index(i))
		}
	case reflect.Map:
		for entries := v.MapRange(); t == nil && entries.Next(); {
			t = p.unregistered(entries.Value())
		}
	}
	return t
}
