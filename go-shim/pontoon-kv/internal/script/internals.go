package script

import (
	"fmt"
	"reflect"
	"unsafe"

	lua "github.com/yuin/gopher-lua"
)

// This file has all access to private fields of gopher-lua, whose API does not show what a table or a thread holds.
// Each field is found by its name, so a version without it causes a panic.

// tableParts has the layout of lua.LTable.
type tableParts struct {
	Metatable lua.LValue

	array   []lua.LValue // never shrinks
	dict    map[lua.LValue]lua.LValue
	strdict map[string]lua.LValue
	keys    []lua.LValue       // of both maps, in the order of next; deleted keys stay
	k2i     map[lua.LValue]int // the positions in keys
}

func init() {
	ours, theirs := reflect.TypeFor[tableParts](), reflect.TypeFor[lua.LTable]()
	for i := range max(ours.NumField(), theirs.NumField()) {
		if a, b := ours.Field(i), theirs.Field(i); a.Name != b.Name || a.Type != b.Type {
			panic(fmt.Sprintf("gopher-lua's table has the field %s %v in place of %s %v", b.Name, b.Type, a.Name, a.Type))
		}
	}
}

func partsOf(t *lua.LTable) *tableParts { return (*tableParts)(unsafe.Pointer(t)) }

// dropDeletedKeys frees the deleted keys once they are the majority. Like the rehashing of Lua, it may only precede
// the insertion of a new key, because next continues from a deleted one.
func (m *Machine) dropDeletedKeys(t *lua.LTable) {
	parts := partsOf(t)
	live := len(parts.dict) + len(parts.strdict)
	if len(parts.keys) <= 2*live {
		return
	}
	rebuilt := m.root.CreateTable(0, max(len(parts.strdict), 1))
	for _, key := range parts.keys {
		m.step()
		if value := t.RawGetH(key); value != lua.LNil {
			rebuilt.RawSetH(key, value)
		}
	}
	fresh := partsOf(rebuilt)
	fresh.Metatable, fresh.array = parts.Metatable, parts.array
	*parts = *fresh
}

// field returns a private field of the struct that a pointer or an interface refers to. The result can be set.
func field(object reflect.Value, name string) reflect.Value {
	for object.Kind() != reflect.Struct {
		object = object.Elem()
	}
	private := object.FieldByName(name)
	return reflect.NewAt(private.Type(), private.Addr().UnsafePointer()).Elem()
}

// trimStack returns the values on a thread's stack, and clears what earlier calls have left above them.
func trimStack(thread *lua.LState) []lua.LValue {
	calls := field(reflect.ValueOf(thread), "stack")
	frames := field(calls, "array")
	frames.Slice(int(field(calls, "sp").Int()), frames.Len()).Clear()

	registers := field(reflect.ValueOf(thread), "reg")
	values, top := field(registers, "array").Interface().([]lua.LValue), int(field(registers, "top").Int())
	for i := top; i < len(values); i++ {
		values[i] = lua.LNil
	}
	return values[:top]
}

// detach clears the references of a closed upvalue to its former thread and to other upvalues.
func detach(upvalue *lua.Upvalue) {
	if upvalue.IsClosed() {
		field(reflect.ValueOf(upvalue), "reg").SetZero()
		field(reflect.ValueOf(upvalue), "next").SetZero()
	}
}
