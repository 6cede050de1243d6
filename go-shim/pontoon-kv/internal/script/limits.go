// Package script runs the Lua scripts of Redis clients within fixed limits.
//
// gopher-lua parses, compiles and executes a script, but it cannot limit memory, and most of its standard library
// allocates or loops without a bound. So none of that library is loaded. This package has the functions of Redis 7.0
// instead, and rewrite.go replaces each operator that allocates by a call. All of them charge the script before they
// allocate, and look at the clock while they loop.
package script

import (
	"context"
	"fmt"
	"sync"
	"time"

	lua "github.com/yuin/gopher-lua"
)

// The manual states these limits.
const (
	timeMax      = time.Second
	memoryMax    = 64 << 20 // bytes of a script's values and its garbage
	heldMax      = 60 << 20 // bytes after the garbage is freed; the difference keeps collections apart
	replyMax     = 20 << 20 // bytes
	sourceMax    = 64 << 10 // bytes
	nestingMax   = 1000     // levels of a reply, of JSON, of the syntax, and of a pattern
	callsMax     = 4000     // nested calls
	stackMax     = 32 << 10 // values on the stack
	protectedMax = 20       // calls of pcall and xpcall in progress
	resultsMax   = 8000     // of unpack and string.byte, as in Redis
	numeralMax   = 4 << 10  // bytes of a number in a string; the conversion cannot be interrupted

	coroutineCallsMax = 100
	coroutineStackMax = 1 << 10
)

const (
	// graceTime is the last part of timeMax. It begins only when the script notices that the rest is over, so a short
	// script does not fail because the whole process has stalled.
	graceTime = 100 * time.Millisecond
	// stepsPerReading is how many steps share one reading of the clock.
	stepsPerReading = 16
	// longString is the length from which one step, such as a comparison, is slow enough for a reading of its own.
	longString = 1 << 20
	// arrayMax is the first index that a table keeps in its hash part. gopher-lua fills the array up to a lower one.
	arrayMax = 1 << 14
)

// configureLua sets the limits that gopher-lua has only as global variables. It must precede any use of that package.
var configureLua = sync.OnceFunc(func() {
	lua.MaxArrayIndex = arrayMax
	lua.CompatVarArg = false // the table arg would be allocated without a charge
})

// LimitError says which limit a script has exceeded. The script cannot catch it.
type LimitError string

func (e LimitError) Error() string { return "the script exceeds the limit of " + string(e) }

var (
	errTime      = LimitError(fmt.Sprintf("%v for its running time", timeMax))
	errMemory    = LimitError(fmt.Sprintf("%d MiB for the memory that it holds", heldMax>>20))
	errReply     = LimitError(fmt.Sprintf("%d MiB for its reply", replyMax>>20))
	errSource    = LimitError(fmt.Sprintf("%d KiB for its source", sourceMax>>10))
	errNesting   = LimitError(fmt.Sprintf("%d levels for its reply, which may contain itself", nestingMax))
	errNumeral   = LimitError(fmt.Sprintf("%d KiB for a number in a string", numeralMax>>10))
	errPattern   = LimitError(fmt.Sprintf("%d repetitions and captures in a pattern", nestingMax))
	errProtected = LimitError(fmt.Sprintf("%d nested calls of pcall", protectedMax))
	errStack     = LimitError(fmt.Sprintf("%d nested calls or %d values on its stack (%d and %d in a coroutine): stack overflow",
		callsMax, stackMax, coroutineCallsMax, coroutineStackMax))
)

// abort ends the script. The error stays set, so whatever catches the panic aborts again.
func (m *Machine) abort(err error) {
	if m.fatal == nil {
		m.fatal = err
	}
	panic(thrown(lua.LNil))
}

func (m *Machine) abortIfFailed() {
	if m.fatal != nil {
		m.abort(m.fatal)
	}
}

// step is called for each instruction, and in each loop of a library function.
func (m *Machine) step() {
	m.steps++
	if (m.hasLongString || m.steps%stepsPerReading == 0) && m.isLate() {
		m.abort(errTime)
	}
}

// chargeString precedes the allocation of a string.
func (m *Machine) chargeString(length int) {
	m.noteLength(length)
	m.charge(stringCost + length)
}

// noteLength precedes the creation of a string.
func (m *Machine) noteLength(bytes int) { m.hasLongString = m.hasLongString || bytes >= longString }

func (m *Machine) isLate() bool {
	if time.Until(m.deadline) > 0 {
		return false
	}
	if m.isInGrace {
		return true
	}
	m.isInGrace = true
	m.deadline = time.Now().Add(graceTime)
	return false
}

func (m *Machine) timeLeft() time.Duration { return max(time.Until(m.deadline), 0) + graceTime }

// CheckTime returns a LimitError if the time is over. A Host calls it during a long command.
func (m *Machine) CheckTime() error {
	if m.isLate() {
		return errTime
	}
	return nil
}

// stepCounter is the context of a Lua thread. gopher-lua calls Done before each instruction.
type stepCounter struct {
	context.Context
	machine *Machine
}

func (s stepCounter) Done() <-chan struct{} {
	s.machine.step()
	return nil
}

// buffer builds a string, and charges the script as it grows.
type buffer struct {
	machine *Machine
	bytes   []byte
}

func (b *buffer) add(s string) {
	b.machine.step()
	b.machine.charge(2 * len(s)) // the result is a copy
	b.bytes = append(b.bytes, s...)
}

func (b *buffer) value() lua.LValue {
	b.machine.noteLength(len(b.bytes))
	return lua.LString(b.bytes)
}
