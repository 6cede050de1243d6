package script

import (
	"fmt"
	"math"

	lua "github.com/yuin/gopher-lua"
)

// cjson is not encoding/json: its strings are bytes in any encoding, and scripts depend on its output and its errors.

func (m *Machine) jsonLibrary() *lua.LTable {
	library := m.library(map[string]builtin{"encode": encodeJSON, "decode": decodeJSON})
	library.RawSetString("null", m.null)
	return library
}

var jsonEscapes = func() *escapes {
	e := &escapes{'"': `\"`, '\\': `\\`, '/': `\/`, '\b': `\b`, '\f': `\f`, '\n': `\n`, '\r': `\r`, '\t': `\t`, 127: `\u007f`}
	for b := range ' ' {
		if e[b] == "" {
			e[b] = fmt.Sprintf(`\u%04x`, b)
		}
	}
	return e
}()

type jsonEncoder struct {
	call
	out buffer
}

func encodeJSON(c call) int {
	if c.count() != 1 {
		return c.badArgument(1, "expected 1 argument")
	}
	e := jsonEncoder{c, buffer{machine: c.Machine}}
	e.encode(c.arg(1), 1)
	return c.returns(e.out.value())
}

func (e *jsonEncoder) encode(value lua.LValue, depth int) {
	switch v := value.(type) {
	case lua.LString:
		addQuoted(&e.out, string(v), jsonEscapes)
	case lua.LNumber:
		e.out.add(e.finite(v))
	case lua.LBool:
		e.out.add(v.String())
	case *lua.LNilType, *lua.LUserData:
		e.out.add("null")
	case *lua.LTable:
		if depth > nestingMax {
			e.fail("Cannot serialise, excessive nesting (%d)", depth)
		}
		if length := e.arrayLength(v); length > 0 {
			e.array(v, length, depth)
		} else {
			e.object(v, depth)
		}
	default:
		e.fail("Cannot serialise %s: type not supported", value.Type())
	}
}

func (e *jsonEncoder) finite(x lua.LNumber) string {
	if math.IsNaN(float64(x)) || math.IsInf(float64(x), 0) {
		e.fail("Cannot serialise number: must not be NaN or Inf")
	}
	return describe(x)
}

// arrayLength returns 0 unless all keys are positive integers.
func (e *jsonEncoder) arrayLength(t *lua.LTable) int {
	highest, count := 0.0, 0.0
	for key := range e.entries(t) {
		x, ok := key.(lua.LNumber)
		if !ok || x < 1 || float64(x) != math.Floor(float64(x)) {
			return 0
		}
		highest = max(highest, float64(x))
		count++
	}
	if highest > max(2*count, 10) {
		e.fail("Cannot serialise table: excessively sparse array")
	}
	return int(highest)
}

func (e *jsonEncoder) array(t *lua.LTable, length, depth int) {
	separator := "["
	for i := range length {
		e.out.add(separator)
		e.encode(element(t, i+1), depth+1)
		separator = ","
	}
	e.out.add("]")
}

func (e *jsonEncoder) object(t *lua.LTable, depth int) {
	e.out.add("{")
	separator := ""
	for key, value := range e.entries(t) {
		e.out.add(separator)
		switch key := key.(type) {
		case lua.LString:
			addQuoted(&e.out, string(key), jsonEscapes)
		case lua.LNumber:
			addQuoted(&e.out, e.finite(key), jsonEscapes)
		default:
			e.fail("Cannot serialise %s: table key must be a number or string", key.Type())
		}
		e.out.add(":")
		e.encode(value, depth+1)
		separator = ","
	}
	e.out.add("}")
}
