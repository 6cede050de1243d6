package script

import (
	"strconv"
	"strings"

	lua "github.com/yuin/gopher-lua"
)

// encoder converts the result of a script to RESP, as Redis does.
type encoder struct {
	*Machine
	isRESP3 bool
	bytes   []byte
}

func (e *encoder) write(parts ...string) {
	e.step()
	for _, part := range parts {
		e.replyBytes += len(part)
		if e.replyBytes > replyMax {
			e.abort(errReply)
		}
		e.bytes = append(e.bytes, part...)
	}
}

var oneLine = strings.NewReplacer("\r", " ", "\n", " ")

func (e *encoder) line(kind rune, text string) {
	e.write(string(kind), oneLine.Replace(beforeZero(text)), "\r\n")
}

func (e *encoder) header(kind rune, n int64) { e.write(string(kind), strconv.FormatInt(n, 10), "\r\n") }

func (e *encoder) bulk(kind rune, text string) {
	e.header(kind, int64(len(text)))
	e.write(text, "\r\n")
}

// either writes one of two encodings, by the client's protocol.
func (e *encoder) either(resp2, resp3 string) {
	if e.isRESP3 {
		e.write(resp3)
	} else {
		e.write(resp2)
	}
}

// numeral writes a number of a type that RESP2 lacks.
func (e *encoder) numeral(kind rune, text string) {
	if e.isRESP3 {
		e.line(kind, text)
	} else {
		e.bulk('$', oneLine.Replace(text))
	}
}

func (e *encoder) value(value lua.LValue, depth int) {
	switch v := value.(type) {
	case lua.LString:
		e.bulk('$', string(v))
	case lua.LNumber:
		e.header(':', truncate(float64(v)))
	case lua.LBool:
		e.boolean(bool(v))
	case *lua.LTable:
		if depth > nestingMax {
			e.abort(errNesting)
		}
		if !e.scalar(v) {
			e.collection(v, depth)
		}
	default:
		e.either("$-1\r\n", "_\r\n")
	}
}

func (e *encoder) boolean(b bool) {
	switch {
	case e.usesRESP3 && b:
		e.either(":1\r\n", "#t\r\n")
	case e.usesRESP3:
		e.either(":0\r\n", "#f\r\n")
	case b:
		e.header(':', 1)
	default:
		e.value(lua.LNil, 0)
	}
}

// scalar writes a table that stands for a single value, and reports whether it is one.
func (e *encoder) scalar(t *lua.LTable) bool {
	if message, ok := t.RawGetString("err").(lua.LString); ok {
		e.line('-', strings.Trim(string(message), "\r\n"))
	} else if status, ok := t.RawGetString("ok").(lua.LString); ok {
		e.line('+', string(status))
	} else if x, ok := t.RawGetString("double").(lua.LNumber); ok {
		e.numeral(',', formatNumber(float64(x), 17))
	} else if number, ok := t.RawGetString("big_number").(lua.LString); ok {
		e.numeral('(', string(number))
	} else if verbatim, ok := t.RawGetString("verbatim_string").(*lua.LTable); ok {
		return e.verbatim(verbatim)
	} else {
		return false
	}
	return true
}

func (e *encoder) verbatim(t *lua.LTable) bool {
	format, hasFormat := t.RawGetString("format").(lua.LString)
	text, hasText := t.RawGetString("string").(lua.LString)
	switch {
	case !hasFormat || !hasText:
		return false
	case e.isRESP3:
		e.bulk('=', string((format + "   ")[:3]+":"+text))
	default:
		e.bulk('$', string(text))
	}
	return true
}

func (e *encoder) collection(t *lua.LTable, depth int) {
	if pairs, ok := t.RawGetString("map").(*lua.LTable); ok {
		e.collectionHeader('%', pairs, 2)
		for key, value := range e.entries(pairs) {
			e.value(key, depth+1)
			e.value(value, depth+1)
		}
		return
	}
	if members, ok := t.RawGetString("set").(*lua.LTable); ok {
		e.collectionHeader('~', members, 1)
		for key := range e.entries(members) {
			e.value(key, depth+1)
		}
		return
	}
	length := 0
	for element(t, length+1) != lua.LNil {
		e.step()
		length++
	}
	e.header('*', int64(length))
	for i := range length {
		e.value(element(t, i+1), depth+1)
	}
}

// collectionHeader begins a map or a set. In RESP2 that is an array, with some elements for each entry.
func (e *encoder) collectionHeader(kind rune, t *lua.LTable, elements int64) {
	var count int64
	for range e.entries(t) {
		count++
	}
	if !e.isRESP3 {
		kind, count = '*', count*elements
	}
	e.header(kind, count)
}
