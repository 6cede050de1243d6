package lines

import (
	"fmt"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"time"

	"pontoon.dev/go-shim/trace"
)

const (
	maxEntryGuards = 10 // recorded for one log entry
	maxReplyGuards = 3  // the last ones before a reply
)

// guard is the latest evaluation of a condition in Raft.
type guard struct {
	trace.Line
	at    time.Time
	place string
}

// Guard notes the result of an if statement's condition and its operands, and returns the result. The
// labrun tool wraps it around the conditions in a service, and around those that decide Raft's replies
// and whether its commitIndex advances. source has the condition and each operand on a line. operands
// passes their values to its argument in that order, and may panic.
func Guard(result bool, source string, operands func(func(any))) bool {
	if on {
		noteGuard(result, source, operands)
	}
	return result
}

func noteGuard(result bool, source string, operands func(func(any))) {
	g, at := current(), callers()
	if g == nil || len(at.frames) == 0 {
		return
	}
	inRaft := !at.frames[0].ofService()
	if inRaft && g.server == nil || !inRaft && !g.handling && (g.applied == 0 || len(g.guards) == maxEntryGuards) {
		return
	}
	l := g.line(trace.LineGuard, at.text)
	l.Name, l.Text = describeGuard(result, source, operands)
	switch {
	case inRaft && g.replying: // of the earlier conditions, only the true ones lead to this one
		l.At = sinceEpoch() // for setAges; the recorder ignores it
		g.guards = slices.DeleteFunc(g.guards, func(other trace.Line) bool { return other.Stack == l.Stack || strings.HasPrefix(other.Text, "false") })
		g.guards = append(g.guards[max(0, len(g.guards)-maxReplyGuards+1):], l)
	case inRaft:
		others := slices.DeleteFunc(g.server.guards, func(other guard) bool { return other.place == at.frames[0].place })
		g.server.guards = append(others, guard{l, time.Now(), at.frames[0].place})
	case g.handling:
		g.guards = append(g.guards[max(0, len(g.guards)-maxReplyGuards+1):], l)
	case !slices.ContainsFunc(g.guards, func(other trace.Line) bool { return other.Stack == l.Stack }):
		l.Value, g.guards = g.applied, append(g.guards, l)
		record(l)
	}
}

func sinceEpoch() time.Duration { return time.Duration(time.Now().UnixNano()) }

// setAges notes how long before its reply a handler of Raft evaluated each condition. It may have blocked since.
func setAges(guards []trace.Line) {
	for i := range guards {
		if l := &guards[i]; l.At != 0 {
			l.Age = sinceEpoch() - l.At
			l.At = 0
		}
	}
}

// describeGuard returns the condition, and a text such as "true, with n = 3".
func describeGuard(result bool, source string, operands func(func(any))) (condition, text string) {
	condition, source, _ = strings.Cut(source, "\n")
	text, separator := strconv.FormatBool(result), ", with "
	defer func() { _ = recover() }() // an operand that the condition did not evaluate may be invalid
	operands(func(operand any) {
		var name string
		name, source, _ = strings.Cut(source, "\n")
		if value := plainText(reflect.ValueOf(operand)); value != "" && strings.TrimPrefix(condition, "!") != name {
			text, separator = text+separator+name+" = "+value, ", "
		}
	})
	return condition, text
}

// plainText formats a number, a boolean, a string or a short list of numbers. It returns "" for other values.
func plainText(v reflect.Value) string {
	switch kind := v.Kind(); {
	case v.CanInt():
		return strconv.FormatInt(v.Int(), 10)
	case v.CanUint():
		return strconv.FormatUint(v.Uint(), 10)
	case kind == reflect.Bool:
		return strconv.FormatBool(v.Bool())
	case kind == reflect.String && v.Len() > 48:
		return fmt.Sprintf("%q…%q (%d bytes)", v.String()[:10], v.String()[v.Len()-30:], v.Len())
	case kind == reflect.String:
		return strconv.Quote(v.String())
	case (kind == reflect.Slice || kind == reflect.Array) && 0 < v.Len() && v.Len() <= 12 && v.Index(0).CanInt():
		var elements []string
		for i := range v.Len() {
			elements = append(elements, plainText(v.Index(i)))
		}
		return "[" + strings.Join(elements, " ") + "]"
	}
	return ""
}

// reportGuards records the latest evaluation of each condition in Raft, oldest first.
func reportGuards() {
	for _, s := range live {
		for _, g := range s.guards {
			g.Call, g.Age = 0, time.Since(g.at)
			record(g.Line)
		}
	}
}

// Range notes that the service iterates over a map while it applies a log entry, because each replica
// then uses another order. The labrun tool inserts a call before each range loop, with the source and
// the value of its operand.
func Range(source string, operand any) {
	if on {
		noteRange(source, reflect.ValueOf(operand))
	}
}

func noteRange(source string, operand reflect.Value) {
	g := current()
	if g == nil || g.applied == 0 || operand.Kind() != reflect.Map || operand.Len() < 2 {
		return
	}
	if at := callers().text; len(g.assigned) < maxAssigned && !slices.Contains(g.assigned, at) {
		g.assigned = append(g.assigned, at)
		l := g.line(trace.LineRange, at)
		l.Name, l.Value = source, g.applied
		record(l)
	}
}

// delayedAt has the scheduling points that Delayed has recorded.
var delayedAt = map[uint32]bool{}

// Delayed records that labrun delays the calling goroutine at a scheduling point. Package clock calls it.
func Delayed(point uint32) {
	if g := current(); g != nil && !delayedAt[point] {
		delayedAt[point] = true
		l := g.line(trace.LineDelay, callers().text)
		l.Value = int64(point)
		record(l)
	}
}
