package trace

import (
	"strconv"
	"strings"
)

// Operation is a call of a clerk's Get, Put or Append.
type Operation struct {
	Method     string
	Key, Value string
	// Versioned is true in the labs since 2025, whose Put takes a Version and whose methods return Err.
	Versioned bool
	Version   uint64

	HasOutput     bool   // the method returned a value
	Output        string // that value; if it is shorter than OutputLen, only its beginning was recorded
	OutputLen     int
	OutputVersion uint64
	Err           string

	// Operations sets the remaining fields.
	Truncated         bool // Key or Value was too long to be recorded completely
	Invoked, Returned int  // positions of the events; Returned is -1 if the call had not returned
}

// Limits of what is recorded of operations, in bytes and keys. They also bound the memory that
// recording retains, because some lab tests measure the heap.
const (
	maxArgument = 400
	maxNewText  = 15000
	maxOutput   = 128 << 10
	maxKeys     = 1024
)

// OperationEncoder turns operations into events. Appends make values long, so a Result holds only
// the part that differs from the previous output for its key. Record the events in the order in
// which they are returned. The zero value is ready to use.
type OperationEncoder struct {
	count   uint64
	outputs map[string]string // by key
}

// Invoke returns the first event of op. Its Text is the method, the quoted key and the quoted value.
// Index is the version, and Flag is Versioned. LogTerm is the full length of key and value.
func (c *OperationEncoder) Invoke(op *Operation) Event {
	c.count++
	text := op.Method + " " + strconv.Quote(prefix(op.Key, maxArgument)) + " " + strconv.Quote(prefix(op.Value, maxArgument))
	return Event{
		Kind: Invoke, Server: None, Peer: None, Last: c.count, Text: text,
		Flag: op.Versioned, Index: op.Version, LogTerm: uint64(len(op.Key) + len(op.Value)),
	}
}

// Result returns the second event of op, whose Invoke had the given Last. Its Text is Err, a newline,
// and the output without the first Term bytes, which the previous output has too. LogTerm is the
// output's full length, Index its version, and Flag is HasOutput.
func (c *OperationEncoder) Result(number uint64, op *Operation) Event {
	e := Event{Kind: Result, Server: None, Peer: None, Last: number, Flag: op.HasOutput, Index: op.OutputVersion}
	e.Text = strings.ReplaceAll(prefix(op.Err, 200), "\n", " ") + "\n"
	if !op.HasOutput {
		return e
	}
	key := prefix(op.Key, maxArgument)
	previous, shared := c.outputs[key], 0
	for shared < min(len(previous), len(op.Output)) && previous[shared] == op.Output[shared] {
		shared++
	}
	recorded := prefix(op.Output, min(shared+maxNewText, maxOutput))
	if c.outputs == nil || len(c.outputs) >= maxKeys {
		c.outputs = map[string]string{}
	}
	c.outputs[key] = recorded
	e.Term, e.LogTerm, e.Text = uint64(shared), uint64(len(op.Output)), e.Text+recorded[shared:]
	return e
}

// prefix returns at most n bytes of text, without retaining the rest.
func prefix(text string, n int) string {
	if len(text) <= n {
		return text
	}
	return strings.Clone(text[:n])
}

// Operations returns the clerks' operations in the events of one test, in the order of their Invokes.
// It ignores events that are corrupt.
func Operations(events []Event) []Operation {
	var all []Operation
	open, outputs := map[uint64]int{}, map[string]string{}
	for at := range events {
		switch e := &events[at]; e.Kind {
		case Invoke:
			if op, ok := e.Operation(); ok {
				op.Invoked, open[e.Last] = at, len(all)
				all = append(all, op)
			}
		case Result:
			i, invoked := open[e.Last]
			if !invoked || e.Term > uint64(len(outputs[all[i].Key])) || e.LogTerm > 1<<40 {
				continue
			}
			delete(open, e.Last)
			op := &all[i]
			err, rest, _ := strings.Cut(e.Text, "\n")
			op.Returned, op.Err, op.HasOutput, op.OutputVersion = at, err, e.Flag, e.Index
			if op.HasOutput {
				op.Output, op.OutputLen = outputs[op.Key][:e.Term]+rest, int(e.LogTerm)
				outputs[op.Key] = op.Output
			}
		}
	}
	return all
}

// Operation returns the method and the arguments of an Invoke, or false if e is corrupt.
func (e *Event) Operation() (Operation, bool) {
	method, rest, _ := strings.Cut(e.Text, " ")
	quotedKey, _ := strconv.QuotedPrefix(rest)
	key, keyErr := strconv.Unquote(quotedKey)
	value, valueErr := strconv.Unquote(strings.TrimPrefix(rest[len(quotedKey):], " "))
	return Operation{
		Method: method, Key: key, Value: value, Versioned: e.Flag, Version: e.Index,
		Truncated: uint64(len(key)+len(value)) < e.LogTerm, Returned: -1,
	}, keyErr == nil && valueErr == nil
}
