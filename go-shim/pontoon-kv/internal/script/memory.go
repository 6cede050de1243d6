package script

import (
	"runtime"
	"unsafe"

	lua "github.com/yuin/gopher-lua"
)

// A script is charged for each allocation. When the charges reach the limit, a census replaces them by the size of what
// the script can still reach. So its values and its garbage together never exceed the limit.

// What a script is charged, in bytes. The amounts follow gopher-lua's data structures.
const (
	stringCost      = 16 // beside its length
	tableCost       = 512
	elementCost     = 48  // in the array part of a table
	fieldCost       = 192 // in the hash part
	closureCost     = 128
	upvalueCost     = 320 // one number can keep a block of 32 alive
	coroutineCost   = 256 << 10
	compiledCost    = 64 // for each byte of source, and for each constant
	instructionCost = 16
)

// sharedStringMin is the length from which a census counts a string once, and not for each reference.
const sharedStringMin = 64

// charge precedes an allocation. The bytes count as held until the current builtin returns, because a census cannot
// see Go's variables. A value that a builtin has not allocated itself must stay on the Lua stack while it is in use.
func (m *Machine) charge(bytes int) {
	if bytes > memoryMax-m.allocated {
		m.collect(bytes)
	}
	m.allocated += bytes
	*m.pending += bytes
}

// collect frees the script's garbage, and aborts the script unless it has room for more bytes.
func (m *Machine) collect(more int) {
	if more > heldMax {
		m.abort(errMemory)
	}
	c := census{Machine: m, seen: map[unsafe.Pointer]struct{}{}}
	c.addRoots()
	for len(c.unvisited) > 0 {
		last := len(c.unvisited) - 1
		value := c.unvisited[last]
		c.unvisited = c.unvisited[:last]
		c.visit(value)
	}
	if c.bytes+more > heldMax {
		m.abort(errMemory)
	}
	c.dropUnreachable()
	m.allocated, m.hasCollected = c.bytes, true
	runtime.GC() // Go's own pace would let the garbage grow to a multiple of what the script holds
}

// census adds up the values that a script can reach.
type census struct {
	*Machine
	bytes     int
	seen      map[unsafe.Pointer]struct{}
	unvisited []lua.LValue
}

func (c *census) addRoots() {
	c.bytes = c.mainPending + c.host.HeldBytes()
	c.add(c.visible.RawGetString("KEYS"))
	c.add(c.visible.RawGetString("ARGV"))
	for _, thread := range c.protected {
		c.addAll(trimStack(thread))
	}
	for _, thread := range c.idle {
		trimStack(thread)
	}
	for thread, co := range c.coroutines {
		if co.status == "running" || co.status == "normal" {
			c.add(thread)
		}
	}
}

func (c *census) hasSeen(object unsafe.Pointer) bool {
	_, isSeen := c.seen[object]
	return isSeen
}

// isNew marks an object as seen, and reports whether it was not.
func (c *census) isNew(object unsafe.Pointer) bool {
	before := len(c.seen)
	c.seen[object] = struct{}{}
	return len(c.seen) > before
}

func (c *census) addAll(values []lua.LValue) {
	for _, value := range values {
		c.add(value)
	}
}

func (c *census) add(value lua.LValue) {
	var object unsafe.Pointer
	switch v := value.(type) {
	case lua.LString: // no string is a part of another; see substringValue
		if len(v) < sharedStringMin || c.isNew(unsafe.Pointer(unsafe.StringData(string(v)))) {
			c.bytes += stringCost + len(v)
		}
	case *lua.LTable:
		object = unsafe.Pointer(v)
	case *lua.LFunction:
		object = unsafe.Pointer(v)
	case *lua.LState:
		object = unsafe.Pointer(v)
	}
	if object != nil && c.isNew(object) {
		c.unvisited = append(c.unvisited, value)
	}
}

func (c *census) visit(value lua.LValue) {
	c.step()
	switch v := value.(type) {
	case *lua.LTable:
		c.visitTable(v)
	case *lua.LFunction:
		c.bytes += closureCost
		c.addCode(v.Proto)
		for _, upvalue := range v.Upvalues {
			if upvalue != nil && c.isNew(unsafe.Pointer(upvalue)) {
				c.bytes += upvalueCost
				detach(upvalue)
				c.add(upvalue.Value())
			}
		}
	case *lua.LState:
		c.bytes += coroutineCost
		c.addAll(trimStack(v))
		if co := c.coroutines[v]; co != nil {
			c.bytes += co.pending
			c.addAll([]lua.LValue{co.body, co.failure})
			c.addAll(co.values)
		}
	}
}

func (c *census) visitTable(t *lua.LTable) {
	parts := partsOf(t)
	c.bytes += tableCost + elementCost*len(parts.array) + fieldCost*len(parts.keys)
	c.add(parts.Metatable)
	c.addAll(parts.array)
	c.addAll(parts.keys)
	for key, value := range parts.strdict {
		if len(key) >= sharedStringMin { // it may be another copy than the one in keys
			c.add(lua.LString(key))
		}
		c.add(value)
	}
	for _, value := range parts.dict {
		c.add(value)
	}
}

func (c *census) addCode(code *lua.FunctionProto) {
	if code == nil || !c.isNew(unsafe.Pointer(code)) {
		return
	}
	c.bytes += tableCost + instructionCost*len(code.Code) + compiledCost*len(code.Constants)
	c.addAll(code.Constants)
	for _, inner := range code.FunctionPrototypes {
		c.addCode(inner)
	}
}

// dropUnreachable removes the machine's own references to garbage.
func (c *census) dropUnreachable() {
	for t := range c.sparse {
		if !c.hasSeen(unsafe.Pointer(t)) {
			delete(c.sparse, t)
		}
	}
	for thread, co := range c.coroutines {
		if !c.hasSeen(unsafe.Pointer(thread)) {
			co.stop()
			trimStack(thread) // an upvalue that has just been closed still refers to the thread
			delete(c.coroutines, thread)
		}
	}
}
