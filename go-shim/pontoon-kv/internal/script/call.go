package script

import (
	"fmt"

	lua "github.com/yuin/gopher-lua"
)

// builtin is a Lua function that is written in Go. It returns the number of its results.
type builtin func(c call) int

// call is one call of a builtin. Its arguments count from 1.
type call struct {
	*Machine
	thread *lua.LState
	name   string
}

func (c call) count() int              { return c.thread.GetTop() }
func (c call) arg(n int) lua.LValue    { return c.thread.Get(n) }
func (c call) isMissing(n int) bool    { return c.arg(n) == lua.LNil }
func (c call) returnText(s string) int { return c.returns(lua.LString(s)) }
func (c call) returnInteger(n int) int { return c.returns(lua.LNumber(n)) }

// from returns the arguments from the nth on.
func (c call) from(n int) []lua.LValue {
	values := make([]lua.LValue, 0, max(c.count()-n+1, 0))
	for ; n <= c.count(); n++ {
		values = append(values, c.arg(n))
	}
	return values
}

func (c call) returns(values ...lua.LValue) int {
	for _, v := range values {
		c.thread.Push(v)
	}
	return len(values)
}

// invoke calls a Lua value, and returns its first result.
func (c call) invoke(function lua.LValue, args ...lua.LValue) lua.LValue {
	c.step()
	kept := c.returns(args...) // for a census, because the function may overwrite its parameters
	c.thread.Push(function)
	c.thread.Call(c.returns(args...), 1)
	result := c.thread.Get(-1)
	c.thread.Pop(kept + 1)
	return result
}

// raise throws an error that the script can catch. Like fail and badArgument, it never returns.
func (c call) raise(value lua.LValue) int {
	c.isRaising = true
	c.thread.Error(value, 0)
	return 0
}

// where returns the prefix of an error message for a level of the call stack.
func (c call) where(level int) string {
	for above := 1; above <= min(level, callsMax); above++ {
		frame, ok := c.thread.GetStack(above)
		if !ok {
			break
		}
		if f, _ := c.thread.GetInfo("f", frame, lua.LNil); c.isOperator[f] { // in Lua, an operator is not a call
			level++
		}
		c.step()
	}
	if chunk, line := position(c.thread, level); line > 0 {
		return fmt.Sprintf("%s:%d: ", chunk, line)
	}
	return ""
}

func (c call) fail(format string, args ...any) int {
	return c.raise(lua.LString(c.where(1) + fmt.Sprintf(format, args...)))
}

func (c call) badArgument(n int, problem string) int {
	return c.fail("bad argument #%d to '%s' (%s)", n, c.name, problem)
}

func (c call) badType(n int, want string) int {
	got := "no value"
	if n <= c.count() {
		got = c.arg(n).Type().String()
	}
	return c.badArgument(n, want+" expected, got "+got)
}

func (c call) value(n int) lua.LValue {
	if n > c.count() {
		c.badArgument(n, "value expected")
	}
	return c.arg(n)
}

func (c call) text(n int) string {
	s, ok := toText(c.arg(n))
	if !ok {
		c.badType(n, "string")
	}
	return s
}

func (c call) number(n int) float64 {
	x, ok := c.toNumber(c.arg(n))
	if !ok {
		c.badType(n, "number")
	}
	return x
}

// integer is far from the ends of int, so that sums and differences do not overflow.
func (c call) integer(n int) int { return int(min(max(truncate(c.number(n)), -1<<53), 1<<53)) }

func (c call) integerOr(n, otherwise int) int {
	if c.isMissing(n) {
		return otherwise
	}
	return c.integer(n)
}

// int is an argument that Lua converts to C's int, which keeps the low 32 bits.
func (c call) int(n int) int { return int(int32(truncate(c.number(n)))) }

func (c call) intOr(n, otherwise int) int {
	if c.isMissing(n) {
		return otherwise
	}
	return c.int(n)
}

func (c call) table(n int) *lua.LTable {
	t, ok := c.arg(n).(*lua.LTable)
	if !ok {
		c.badType(n, "table")
	}
	return t
}

func (c call) callback(n int) *lua.LFunction {
	f, ok := c.arg(n).(*lua.LFunction)
	if !ok {
		c.badType(n, "function")
	}
	return f
}
