package script

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"regexp"
	"strings"
	"time"

	lua "github.com/yuin/gopher-lua"
)

// Machine runs one script at a time. Everything that outlives a script is read-only for it.
type Machine struct {
	root       *lua.LState // only creates values and threads
	env        *lua.LTable // the environment of every function; it has only the operators, so each assignment to a global fails
	visible    *lua.LTable // _G
	readOnly   map[*lua.LTable]bool
	isOperator map[lua.LValue]bool
	trampoline *lua.LFunction
	nextIndex  *lua.LFunction
	null       *lua.LUserData // cjson.null
	idle       []*lua.LState  // threads for protected calls

	// Begin resets these.
	deadline   time.Time
	isInGrace  bool
	replyBytes int

	execution
}

// execution is the state of one script.
type execution struct {
	host      Host
	fatal     error // has aborted the script
	steps     uint
	protected []*lua.LState // the threads of the protected calls in progress
	isRaising bool          // the error in flight is from this package, and not from gopher-lua
	errorLine int           // of the latest error
	usesRESP3 bool          // after redis.setresp(3)
	random    uint64

	allocated     int  // bytes that were held at the latest census, and all charges since
	pending       *int // the charges of the builtins in progress: mainPending, or those of the running coroutine
	mainPending   int
	hasCollected  bool
	hasLongString bool

	sparse     map[*lua.LTable]bool // an assignment has left a gap in their arrays
	coroutines map[*lua.LState]*coroutine
	running    *coroutine // nil outside of all coroutines
}

// Request is a call of a script.
type Request struct {
	Program    *Program
	Keys, Args [][]byte
	Host       Host
	RESP3      bool // the client's protocol
}

// NewMachine returns a machine with the libraries of Redis.
func NewMachine() *Machine {
	configureLua()
	m := &Machine{root: lua.NewState(lua.Options{SkipOpenLibs: true, CallStackSize: 1, RegistrySize: 128}), readOnly: map[*lua.LTable]bool{}}
	m.root.G.MainThread = m.root
	m.null = m.root.NewUserData()
	m.nextIndex = m.function("ipairs", nextIndex)
	m.trampoline = m.root.NewFunction(func(thread *lua.LState) int {
		defer m.abortOnCrash(thread)
		thread.Panic = m.throw // PCall has replaced it
		thread.Call(thread.GetTop()-1, lua.MultRet)
		return thread.GetTop()
	})
	m.visible = m.library(baseLibrary())
	text := m.library(stringLibrary)
	for name, value := range map[string]lua.LValue{
		"_G": m.visible, "_VERSION": lua.LString("Lua 5.1"), "string": text, "table": m.library(tableLibrary), "math": m.mathLibrary(),
		"bit": m.library(bitLibrary), "coroutine": m.library(coroutineLibrary), "cjson": m.jsonLibrary(), "redis": m.redisLibrary(),
	} {
		m.visible.RawSetString(name, value)
	}
	m.visible.Metatable = m.library(map[string]builtin{"__index": missingGlobal})
	access := m.library(map[string]builtin{"__newindex": func(c call) int { return c.fail(readOnlyMessage) }})
	access.RawSetString("__index", m.visible)
	m.env = m.library(operators())
	m.env.Metatable = access
	m.isOperator = map[lua.LValue]bool{}
	m.env.ForEach(func(_, f lua.LValue) { m.isOperator[f] = true })
	ofStrings := m.library(stringArithmetic())
	ofStrings.RawSetString("__index", text)
	m.root.SetMetatable(lua.LString(""), ofStrings)
	return m
}

func missingGlobal(c call) int {
	return c.fail("Script attempted to access nonexistent global variable '%s'", c.text(2))
}

// library returns a read-only table of functions.
func (m *Machine) library(functions map[string]builtin) *lua.LTable {
	table := m.root.CreateTable(0, len(functions))
	for name, f := range functions {
		table.RawSetString(name, m.function(name, f))
	}
	m.readOnly[table] = true
	return table
}

func (m *Machine) function(name string, f builtin) *lua.LFunction {
	return m.root.NewFunction(func(thread *lua.LState) int {
		before := *m.pending
		results := f(call{m, thread, name})
		*m.pending = before
		return results
	})
}

// holding shows a census the values that a builtin refers to.
func holding(f *lua.LFunction, values ...lua.LValue) *lua.LFunction {
	for _, value := range values {
		upvalue := &lua.Upvalue{}
		upvalue.SetValue(value)
		f.Upvalues = append(f.Upvalues, upvalue)
	}
	return f
}

// Begin precedes a script, or a transaction, whose scripts share the limits of the time and the reply.
func (m *Machine) Begin() {
	m.deadline = time.Now().Add(timeMax - graceTime)
	m.isInGrace = false
	m.replyBytes = 0
}

// Run returns the script's reply in RESP, which is an error reply if the script has failed. If it returns an
// error instead, that is a LimitError or from the Host, and the caller must discard the script's writes.
func (m *Machine) Run(r Request) (encoded []byte, err error) {
	m.execution = execution{host: r.Host, random: rand.Uint64()}
	m.pending = &m.mainPending
	defer func() {
		if caught := recover(); caught != nil && m.fatal == nil {
			m.fatal = crash(caught)
		}
		err = m.finish()
	}()
	if m.isLate() {
		m.abort(errTime)
	}
	keys, args := m.listOf(r.Keys), m.listOf(r.Args)
	m.visible.RawSetString("KEYS", keys)
	m.visible.RawSetString("ARGV", args)
	m.mainPending = 0
	results, failure := m.protect([]lua.LValue{m.instantiate(r.Program.code)})
	e := encoder{Machine: m, isRESP3: r.RESP3}
	if failure != nil {
		e.line('-', fmt.Sprintf("%s script: %s, on @%s:%d.", failureText(failure), r.Program.Name, chunkName, m.errorLine))
	} else {
		e.value(append(results, lua.LNil)[0], 1)
	}
	return e.bytes, nil
}

func failureText(failure lua.LValue) string {
	if table, ok := failure.(*lua.LTable); ok {
		if message, ok := toText(table.RawGetString("err")); ok {
			return message
		}
		return "ERR unknown error"
	}
	return "ERR " + describe(failure)
}

var errEnded = errors.New("the script has ended")

// finish frees what the script has left behind, and returns the error that has aborted it.
func (m *Machine) finish() error {
	err := m.fatal
	m.fatal = errEnded
	for _, co := range m.coroutines {
		co.stop()
	}
	m.visible.RawSetString("KEYS", lua.LFalse)
	m.visible.RawSetString("ARGV", lua.LFalse)
	// A thread's stack can still refer to the script's values, and an aborted thread has open upvalues.
	isLarge := m.hasCollected || m.allocated > 1<<20
	if err != nil || isLarge || len(m.idle) > 3 {
		m.idle = nil
	}
	m.execution = execution{}
	return err
}

func (m *Machine) listOf(words [][]byte) *lua.LTable {
	list := m.newTable(len(words))
	for i, word := range words {
		list.RawSetInt(i+1, m.newString(word))
	}
	return list
}

func (m *Machine) instantiate(code *lua.FunctionProto) *lua.LFunction {
	return &lua.LFunction{Env: m.env, Proto: code}
}

func (m *Machine) newThread(calls, values int) *lua.LState {
	m.root.Options = lua.Options{CallStackSize: calls, RegistrySize: 256, RegistryGrowStep: values / 8, RegistryMaxSize: values}
	thread, _ := m.root.NewThread()
	thread.SetContext(stepCounter{context.Background(), m})
	thread.Panic = m.throw
	return thread
}

// protect calls values[0] with the other values. The failure is nil, and not Lua's nil, if the call succeeds.
// Each such call has its own thread, because an error makes gopher-lua close the upvalues of all frames of a thread.
func (m *Machine) protect(values []lua.LValue) (results []lua.LValue, failure lua.LValue) {
	if len(m.protected) > protectedMax { // the script itself is the first
		m.abort(errProtected)
	}
	if len(m.idle) == 0 {
		m.idle = append(m.idle, m.newThread(callsMax, stackMax))
	}
	thread := m.idle[len(m.idle)-1]
	m.idle = m.idle[:len(m.idle)-1]
	m.protected = append(m.protected, thread)
	results, failure = m.callOn(thread, values)
	m.abortIfFailed()
	m.protected = m.protected[:len(m.protected)-1]
	m.idle = append(m.idle, thread)
	return results, failure
}

// callOn is protect on a given thread. The caller must check whether the script was aborted.
func (m *Machine) callOn(thread *lua.LState, values []lua.LValue) (results []lua.LValue, failure lua.LValue) {
	thread.Push(m.trampoline)
	for _, v := range values {
		thread.Push(v)
	}
	if err, hasFailed := thread.PCall(len(values), lua.MultRet, nil).(*lua.ApiError); hasFailed {
		return nil, err.Object
	}
	results = call{thread: thread}.from(1)
	thread.SetTop(0)
	return results, nil
}

func crash(caught any) error { return fmt.Errorf("the Lua interpreter has failed: %v", caught) }

// abortOnCrash is deferred. It turns a panic that is not a Lua error into the end of the script.
func (m *Machine) abortOnCrash(thread *lua.LState) {
	switch caught := recover().(type) {
	case nil:
	case *lua.ApiError:
		panic(caught)
	default:
		// gopher-lua panics when it reports a full stack for a function that has not begun.
		if chunk, line := position(thread, 0); chunk != "" && line == 0 {
			m.abort(errStack)
		}
		m.abort(crash(caught))
	}
}

// thrown wraps the value of an error. Without a trace gopher-lua would write one, with a line for each tail call.
func thrown(value lua.LValue) *lua.ApiError {
	return &lua.ApiError{Type: lua.ApiErrorRun, Object: value, StackTrace: "none"}
}

// throw receives every error of a thread.
func (m *Machine) throw(thread *lua.LState) {
	value := thread.Get(-1)
	isRaising := m.isRaising
	m.isRaising = false
	if message, ok := value.(lua.LString); ok {
		m.chargeString(len(message))
		if !isRaising {
			value = lua.LString(m.reword(string(message)))
		}
	}
	for level := range 3 {
		if _, line := position(thread, level); line > 0 {
			m.errorLine = line
			break
		}
	}
	panic(thrown(value))
}

var (
	overflow = regexp.MustCompile(`(stack|registry) overflow$`)
	wordings = map[*regexp.Regexp]string{
		regexp.MustCompile(`(?s)attempt to index a non-table object\((\w+)\).*`):                   "attempt to index a $1 value",
		regexp.MustCompile(`cannot perform \w+ operation between (?:number and )?(\w+).*`):         "attempt to perform arithmetic on a $1 value",
		regexp.MustCompile(`compare (?:(table) with table|(nil) with nil|(boolean) with boolean)`): "compare two $1$2$3 values",
	}
)

// reword turns an error of gopher-lua into the text of Lua 5.1, without the variable's name.
func (m *Machine) reword(message string) string {
	message = strings.Clone(message[:min(len(message), 200)])
	for pattern, replacement := range wordings {
		if pattern.MatchString(message) {
			return pattern.ReplaceAllString(message, replacement)
		}
	}
	if overflow.MatchString(message) {
		m.abort(errStack)
	}
	return message
}

// position returns where a function of the call stack is. The line is 0 unless it is a Lua function.
func position(thread *lua.LState, level int) (chunk string, line int) {
	frame, ok := thread.GetStack(level)
	if !ok {
		return "", 0
	}
	_, _ = thread.GetInfo("Sl", frame, lua.LNil) // fails only for other letters
	return frame.Source, max(frame.CurrentLine, 0)
}
