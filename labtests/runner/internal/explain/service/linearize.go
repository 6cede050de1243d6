package service

import (
	"math"
	"slices"
	"sort"
	"strings"

	"github.com/anishathalye/porcupine"

	"pontoon.dev/go-shim/trace"
)

// The errors that a clerk may return since 2025.
const (
	errOK      = "OK"
	errNoKey   = "ErrNoKey"
	errVersion = "ErrVersion"
	errMaybe   = "ErrMaybe"
)

// hasResult reports whether op returned, and with an error that the labs define.
func hasResult(op *trace.Operation) bool {
	return op.Returned >= 0 && (!op.Versioned || slices.Contains([]string{errOK, errNoKey, errVersion, errMaybe}, op.Err))
}

// window is a part of one key's history. If it cannot be linearized, neither can the whole
// history, because it assumes nothing about the operations that it leaves out.
type window struct {
	required []*trace.Operation // these take effect between their call and their return, with their results
	optional []*trace.Operation // writes that take effect at any time after their call, or never
	unknown  bool               // earlier writes were left out, so the initial value may be anything
}

// between returns the window of the operations that lie between two positions.
func between(history []*trace.Operation, from, to int) (w window) {
	for _, op := range history {
		switch {
		case op.Invoked > to:
			return w
		case hasResult(op) && op.Invoked >= from && op.Returned <= to:
			w.required = append(w.required, op)
		case op.Method == "Get":
		case hasResult(op) && op.Returned < from:
			w.unknown = true
		default:
			w.optional = append(w.optional, op)
		}
	}
	return w
}

// without returns w with some of its required operations left out or, if they are writes, made optional.
func (w window) without(ops []*trace.Operation) window {
	w.required = slices.DeleteFunc(slices.Clone(w.required), func(op *trace.Operation) bool { return slices.Contains(ops, op) })
	w.optional = slices.DeleteFunc(slices.Concat(w.optional, ops), func(op *trace.Operation) bool { return op.Method == "Get" })
	return w
}

// state is the value of one key.
type state struct {
	value   string
	version uint64
	unknown bool // the version is not known, and value is only the end of the value
	unread  bool // no operation of the window returns this value or an extension of it
	done    bool // every required operation has its place
}

// read checks the output of op against s, and returns what is then known.
func (s state) read(op *trace.Operation) (state, bool) {
	version := op.OutputVersion
	if op.Err == errNoKey {
		version = 0
	}
	switch {
	case !s.unknown:
		return s, !s.unread && s.version == version && len(s.value) == op.OutputLen && strings.HasPrefix(s.value, op.Output)
	case len(op.Output) < op.OutputLen:
		return s, true
	}
	return state{value: op.Output, version: version}, !s.unread && strings.HasSuffix(op.Output, s.value)
}

// putVersion applies a Put of 2025 or later that returned err. As in the labs' own checker, a Put
// that returns ErrMaybe takes effect if its version matches.
func (s state) putVersion(op *trace.Operation, err string) (state, bool) {
	written, matches := state{value: op.Value, version: op.Version + 1}, !s.unknown && s.version == op.Version
	switch {
	case err == errOK:
		return written, matches || s.unknown
	case matches:
		return written, err == errMaybe
	}
	return s, err != errNoKey || op.Version > 0 && s.version == 0
}

// step is the sequential specification of the key/value services.
func (w window) step(s state, op *trace.Operation, required bool) (state, bool) {
	ok := true
	if required && op.HasOutput {
		s, ok = s.read(op)
	}
	switch {
	case !ok || op.Method == "Get":
		return s, ok
	case op.Versioned && required:
		return s.putVersion(op, op.Err)
	case op.Versioned:
		return s.putVersion(op, errOK)
	case op.Method == "Put":
		s = state{}
	}
	// Values that nothing returns are merged into one state, or concurrent Appends would make the search factorial.
	if s.value += op.Value; s.unread || !slices.ContainsFunc(w.required, s.leadsTo) {
		return state{unread: true}, required
	}
	return s, true
}

// leadsTo reports whether further Appends can turn s into the output of op.
func (s state) leadsTo(op *trace.Operation) bool {
	return op.HasOutput && (len(op.Output) < op.OutputLen || strings.HasPrefix(op.Output, s.value) || s.unknown && strings.Contains(op.Output, s.value))
}

// Limits of the search. They count steps and not time, so that the result does not depend on load.
const (
	maxWindowSteps = 50_000
	maxSteps       = 3_000_000
	windowReads    = 16 // a window spans at least this many operations with an output, and overlaps half of the next
)

// search looks for operations that cannot be linearized.
type search struct {
	steps  int
	gaveUp bool // some window was too hard to decide
}

// impossible reports whether w certainly cannot be linearized.
func (x *search) impossible(w window) bool {
	const end = math.MaxInt64 - 2 // an optional write that is placed after the end never took effect
	history := []porcupine.Operation{{Call: end, Return: end + 1}}
	for _, op := range w.required {
		history = append(history, porcupine.Operation{Input: op, Output: true, Call: int64(op.Invoked), Return: int64(op.Returned)})
	}
	for _, op := range w.optional {
		history = append(history, porcupine.Operation{Input: op, Output: false, Call: int64(op.Invoked), Return: end + 2})
	}
	limit := min(x.steps+maxWindowSteps, maxSteps)
	possible := porcupine.CheckOperations(porcupine.Model{
		Init: func() any { return state{unknown: w.unknown} },
		Step: func(before, op, required any) (bool, any) {
			if x.steps++; op == nil || before.(state).done || x.steps > limit {
				return true, state{done: true}
			}
			after, ok := w.step(before.(state), op.(*trace.Operation), required.(bool))
			return ok, after
		},
	}, history)
	x.gaveUp = x.gaveUp || x.steps > limit
	return !possible
}

// smallest returns operations of one key that cannot be linearized, in the order of their calls, or
// nil. They end as early as possible, and the contradiction needs each of them.
func (x *search) smallest(history []*trace.Operation) []*trace.Operation {
	history = slices.Clone(history) // for dropPast
	reads := slices.DeleteFunc(slices.Clone(history), func(op *trace.Operation) bool { return !op.HasOutput })
	// after returns the position by which all operations have returned that began before the nth read after a position.
	after := func(at, n int) int {
		next := n + sort.Search(len(reads), func(i int) bool { return reads[i].Invoked > at })
		if next >= len(reads) {
			return math.MaxInt
		}
		end := reads[next].Invoked
		for _, op := range history[invokedBefore(history, at+1):invokedBefore(history, reads[next].Invoked)] {
			end = max(end, op.Returned)
		}
		return end
	}
	for first, from := 0, 0; first == 0 || first < len(reads); first += windowReads / 2 {
		if first > 0 {
			from = reads[first].Invoked
			history = dropPast(history, from)
		}
		// A slow operation is in a window with the reads before it, and with some after its return.
		if to := after(after(from-1, windowReads), 2); x.impossible(between(history, from, to)) {
			w := x.narrow(history, from, to)
			return x.reduce(w, w.required).required
		}
	}
	return nil
}

// narrow moves the end and then the start of an impossible window inwards.
func (x *search) narrow(history []*trace.Operation, from, to int) window {
	var calls, returns []int
	for _, op := range between(history, from, to).required {
		calls, returns = append(calls, op.Invoked), append(returns, op.Returned)
	}
	slices.Sort(returns)
	if i := sort.Search(len(returns), func(i int) bool { return x.impossible(between(history, from, returns[i])) }); i < len(returns) {
		to = returns[i]
	}
	if i := sort.Search(len(calls), func(i int) bool { return !x.impossible(between(history, calls[i], to)) }); i > 0 {
		from = calls[i-1]
	}
	return between(history, from, to)
}

// reduce removes as many of the candidates as it can while w stays impossible.
func (x *search) reduce(w window, candidates []*trace.Operation) window {
	if smaller := w.without(candidates); x.impossible(smaller) {
		return smaller
	}
	if half := len(candidates) / 2; half > 0 {
		return x.reduce(x.reduce(w, candidates[:half]), candidates[half:])
	}
	return w
}

// invokedBefore returns how many operations were called before a position.
func invokedBefore(history []*trace.Operation, at int) int {
	return sort.Search(len(history), func(i int) bool { return history[i].Invoked >= at })
}

// dropPast removes, in place, the operations that make no difference to a window that begins at a position or later.
// One finished write stays, because it makes the initial value unknown.
func dropPast(history []*trace.Operation, from int) []*trace.Operation {
	kept, hasWrite := invokedBefore(history, from), false
	for _, op := range slices.Backward(history[:kept]) {
		finished := hasResult(op) && op.Returned < from
		if op.Method == "Get" || (finished && hasWrite) {
			continue
		}
		hasWrite = hasWrite || finished
		kept--
		history[kept] = op
	}
	return history[kept:]
}
