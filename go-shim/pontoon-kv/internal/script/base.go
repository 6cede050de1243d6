package script

import (
	"fmt"
	"strings"

	lua "github.com/yuin/gopher-lua"
)

// baseLibrary has the global functions of Redis, none of which reaches beyond the script.
func baseLibrary() map[string]builtin {
	return map[string]builtin{
		"assert": assert, "error": raiseError, "pcall": pcall, "xpcall": xpcall, "select": selectArguments, "unpack": unpack,
		"next": next, "pairs": pairs, "ipairs": ipairs, "getmetatable": getMetatable, "setmetatable": setMetatable,
		"tonumber": tonumber, "tostring": tostring, "load": load, "collectgarbage": collectGarbage,
		"loadstring": func(c call) int { return c.loadChunk(c.text(1)) },
		"gcinfo":     func(c call) int { return c.returnInteger(c.allocated >> 10) },
		"type":       func(c call) int { return c.returnText(c.value(1).Type().String()) },
		"rawequal":   func(c call) int { return c.returns(lua.LBool(c.value(1) == c.value(2))) },
		"rawget":     func(c call) int { return c.returns(c.table(1).RawGet(c.value(2))) },
		"rawset": func(c call) int {
			c.store(c.table(1), c.value(2), c.value(3))
			return c.returns(c.arg(1))
		},
	}
}

func assert(c call) int {
	switch {
	case lua.LVAsBool(c.value(1)):
		return c.count()
	case c.isMissing(2):
		return c.fail("assertion failed!")
	}
	return c.fail("%s", beforeZero(c.text(2)))
}

func raiseError(c call) int {
	level := c.intOr(2, 1)
	if message, ok := toText(c.arg(1)); ok && level > 0 {
		return c.raise(lua.LString(c.where(level) + message))
	}
	return c.raise(c.arg(1))
}

// pcall returns the text of an error reply, as in Redis 7.0.
func pcall(c call) int {
	c.value(1)
	results, failure := c.protect(c.from(1))
	if failure == nil {
		return c.returns(lua.LTrue) + c.returns(results...)
	}
	if table, ok := failure.(*lua.LTable); ok && lua.LVCanConvToString(table.RawGetString("err")) {
		failure = table.RawGetString("err")
	}
	return c.returns(lua.LFalse, failure)
}

func xpcall(c call) int {
	handler := c.value(2)
	results, failure := c.protect([]lua.LValue{c.arg(1)})
	if failure == nil {
		return c.returns(lua.LTrue) + c.returns(results...)
	}
	c.thread.Push(failure) // see invoke
	if results, failure = c.protect([]lua.LValue{handler, failure}); failure != nil {
		return c.returns(lua.LFalse, lua.LString("error in error handling"))
	}
	return c.returns(lua.LFalse, append(results, lua.LNil)[0])
}

func selectArguments(c call) int {
	if s, ok := c.arg(1).(lua.LString); ok && strings.HasPrefix(string(s), "#") {
		return c.returnInteger(c.count() - 1)
	}
	first := c.int(1)
	if first < 0 {
		first += c.count()
	}
	if first < 1 {
		return c.badArgument(1, "index out of range")
	}
	return max(c.count()-first, 0)
}

func unpack(c call) int {
	t := c.table(1)
	first, last := c.intOr(2, 1), c.intOr(3, c.length(t))
	if last-first+1 > resultsMax-c.count() {
		return c.fail("too many results to unpack")
	}
	for i := first; i <= last; i++ {
		c.thread.Push(element(t, i))
	}
	return max(last-first+1, 0)
}

func next(c call) int {
	t := c.table(1)
	if !c.isMissing(2) && !hasPosition(t, c.arg(2)) {
		return c.raise(lua.LString("invalid key to 'next'"))
	}
	key, value := t.Next(c.arg(2))
	if key == lua.LNil {
		return c.returns(lua.LNil)
	}
	return c.returns(key, value)
}

func pairs(c call) int { return c.returns(c.visible.RawGetString("next"), c.table(1), lua.LNil) }

func ipairs(c call) int { return c.returns(c.nextIndex, c.table(1), lua.LNumber(0)) }

// nextIndex is the iterator of ipairs.
func nextIndex(c call) int {
	index := c.int(2) + 1
	if value := element(c.table(1), index); value != lua.LNil {
		return c.returns(lua.LNumber(index), value)
	}
	return 0
}

func getMetatable(c call) int { return c.returns(c.thread.GetMetatable(c.value(1))) }

func setMetatable(c call) int {
	t, metatable := c.table(1), c.arg(2)
	if c.count() < 2 || (metatable != lua.LNil && metatable.Type() != lua.LTTable) {
		return c.badArgument(2, "nil or table expected")
	}
	if c.thread.GetMetaField(t, "__metatable") != lua.LNil {
		return c.fail("cannot change a protected metatable")
	}
	c.checkWritable(t)
	t.Metatable = metatable
	return c.returns(t)
}

func tonumber(c call) int {
	var x float64
	var ok bool
	if base := c.intOr(2, 10); base == 10 {
		x, ok = c.toNumber(c.value(1))
	} else {
		text := c.text(1)
		if base < 2 || base > 36 {
			return c.badArgument(2, "base out of range")
		}
		x, ok = c.parseNumber(text, base)
	}
	if !ok {
		return c.returns(lua.LNil)
	}
	return c.returns(lua.LNumber(x))
}

func tostring(c call) int {
	if handler := c.thread.GetMetaField(c.value(1), "__tostring"); handler != lua.LNil {
		return c.returns(c.invoke(handler, c.arg(1)))
	}
	return c.returnText(describe(c.arg(1)))
}

// collectGarbage only reports the memory. Go's collector serves the whole server.
func collectGarbage(c call) int {
	if c.arg(1) == lua.LString("count") {
		return c.returns(lua.LNumber(c.allocated) / 1024)
	}
	return c.returnInteger(0)
}

func load(c call) int {
	reader, source := c.callback(1), buffer{machine: c.Machine}
	for {
		piece := c.invoke(reader)
		text, ok := toText(piece)
		switch {
		case !ok && piece != lua.LNil:
			return c.returns(lua.LNil, lua.LString("reader function must return a string"))
		case text == "":
			return c.loadChunk(string(source.bytes))
		}
		source.add(text)
	}
}

func (c call) loadChunk(source string) int {
	if len(source) > sourceMax {
		c.abort(errSource)
	}
	if c.isLate() {
		c.abort(errTime)
	}
	c.charge(tableCost + compiledCost*len(source))
	firstLine, _, _ := strings.Cut(source, "\n")
	code, err := compile([]byte(source), fmt.Sprintf(`[string "%.40s"]`, firstLine), c.timeLeft())
	if err == errTime || c.isLate() {
		c.abort(errTime)
	}
	if err != nil {
		return c.returns(lua.LNil, c.newString([]byte(err.Error())))
	}
	return c.returns(c.instantiate(code))
}
