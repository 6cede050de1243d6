package script

import (
	"iter"

	lua "github.com/yuin/gopher-lua"
)

// coroutine is a Lua thread that runs in a Go iterator, because the coroutines of gopher-lua cannot yield
// through the operators of this package.
type coroutine struct {
	thread  *lua.LState
	body    *lua.LFunction
	pending int // see execution
	status  string
	values  []lua.LValue // on their way into or out of it
	failure lua.LValue   // the error that has ended it, or nil
	resume  func() (struct{}, bool)
	suspend func(struct{}) bool
	stop    func()
}

var coroutineLibrary = map[string]builtin{
	"create": func(c call) int { return c.returns(c.newCoroutine().thread) },
	"status": func(c call) int { return c.returnText(c.coroutine(1).status) },
	"resume": resume, "wrap": wrap, "yield": yield,
	"running": func(c call) int {
		if c.running == nil {
			return c.returns(lua.LNil)
		}
		return c.returns(c.running.thread)
	},
}

func (c call) newCoroutine() *coroutine {
	body, ok := c.arg(1).(*lua.LFunction)
	if !ok || body.IsG {
		c.badArgument(1, "Lua function expected")
	}
	c.charge(coroutineCost)
	co := &coroutine{thread: c.newThread(coroutineCallsMax, coroutineStackMax), body: body, status: "suspended"}
	co.resume, co.stop = iter.Pull(func(suspend func(struct{}) bool) {
		co.suspend = suspend
		co.values, co.failure = c.callOn(co.thread, append([]lua.LValue{body}, co.values...))
	})
	if c.coroutines == nil {
		c.coroutines = map[*lua.LState]*coroutine{}
	}
	c.coroutines[co.thread] = co
	return co
}

func (c call) coroutine(n int) *coroutine {
	thread, ok := c.arg(n).(*lua.LState)
	if !ok {
		c.badArgument(n, "coroutine expected")
	}
	return c.coroutines[thread]
}

// switchTo runs a coroutine until it yields or ends.
func (m *Machine) switchTo(co *coroutine, args []lua.LValue) (results []lua.LValue, failure lua.LValue) {
	if co.status != "suspended" {
		return nil, lua.LString("cannot resume " + co.status + " coroutine")
	}
	caller, pending := m.running, m.pending
	if caller != nil {
		caller.status = "normal"
	}
	m.running, co.status, co.values = co, "running", args
	m.pending = &co.pending
	_, hasYielded := co.resume()
	m.pending = pending
	m.abortIfFailed()
	m.running, co.status = caller, "dead"
	if hasYielded {
		co.status = "suspended"
	} else {
		co.pending = 0 // an error has skipped the returns of its builtins
	}
	if caller != nil {
		caller.status = "running"
	}
	results, co.values = co.values, nil
	return results, co.failure
}

func resume(c call) int {
	results, failure := c.switchTo(c.coroutine(1), c.from(2))
	if failure != nil {
		return c.returns(lua.LFalse, failure)
	}
	return c.returns(lua.LTrue) + c.returns(results...)
}

func wrap(c call) int {
	co := c.newCoroutine()
	resumer := c.function("wrap", func(c call) int {
		results, failure := c.switchTo(co, c.from(1))
		if failure == nil {
			return c.returns(results...)
		} else if message, ok := toText(failure); ok {
			return c.fail("%s", message)
		}
		return c.raise(failure)
	})
	return c.returns(holding(resumer, co.thread))
}

func yield(c call) int {
	co := c.running
	if co == nil || co.thread != c.thread {
		return c.raise(lua.LString("attempt to yield across metamethod/C-call boundary"))
	}
	co.values = c.from(1)
	if !co.suspend(struct{}{}) {
		c.raise(lua.LNil) // ends the coroutine, and closes its upvalues, which other functions may still use
	}
	return c.returns(co.values...)
}
