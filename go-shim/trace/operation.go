package trace

import (
	"strconv"
	"strings"
)

// Operation is one call of a key/value client's Get, Put or Append, with its arguments and results.
type Operation struct {
	Method     string
	Key, Value string
	// Versioned is true if the key/value service keeps a version number for each key, as in MIT's
	// labs since 2025. Only then are the Version and Err fields used. They hold the version that
	// was passed to Put, and the error code that the operation returned.
	Versioned bool
	Version   uint64

	// HasOutput is true if the operation returned a value, which is then in Output.
	HasOutput bool
	// Output is the value that the operation returned. A long value is truncated, and OutputLen is
	// its full length.
	Output        string
	OutputLen     int
	OutputVersion uint64
	Err           string

	// Truncated is true if Key or Value was too long to be recorded completely. It is set when the
	// operation is decoded from a trace.
	Truncated bool
	// Invoked and Returned are the indexes of the operation's Invoke and Result events in the slice
	// that was passed to [Operations]. Returned is -1 if the operation never returned.
	Invoked, Returned int
}

// Limits of what is recorded of operations, in bytes and keys. They also bound the memory that
// recording retains, because some lab tests measure the heap.
const (
	maxArgument = 400
	maxNewText  = 15000
	maxOutput   = 128 << 10
	maxKeys     = 1024
)

// OperationEncoder turns key/value operations into [Invoke] and [Result] events. To save space, a
// Result event holds only the part of the output that differs from the previous output for the same
// key. The events must therefore be recorded in the order in which the encoder returns them. The
// zero value is ready to use.
type OperationEncoder struct {
	count   uint64
	outputs map[string]string // by key
}

// Invoke returns the event that marks the start of op. The event's Text field holds the method, the
// quoted key and the quoted value. Its Index is op.Version, and its Flag is op.Versioned. Its
// LogTerm is the combined length of the key and the value before any truncation.
func (c *OperationEncoder) Invoke(op *Operation) Event {
	c.count++
	text := op.Method + " " + strconv.Quote(prefix(op.Key, maxArgument)) + " " + strconv.Quote(prefix(op.Value, maxArgument))
	return Event{
		Kind: Invoke, Server: None, Peer: None, Last: c.count, Text: text,
		Flag: op.Versioned, Index: op.Version, LogTerm: uint64(len(op.Key) + len(op.Value)),
	}
}

// Result returns the event that marks the end of op. The first argument is the operation's sequence
// number: take it from the Last field of the event that [OperationEncoder.Invoke] returned for op.
//
// The event's Text field holds op.Err, a newline, and the output. The prefix that the output shares
// with the key's previous output is omitted, and the Term field is the length of that prefix.
// LogTerm is the output's full length, Index is op.OutputVersion, and Flag is op.HasOutput.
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

// Operations decodes the key/value clients' operations from the events of one test, and returns
// them in the order in which they started. It ignores corrupt events.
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

// Operation decodes the method and the arguments of a key/value operation from e, which must be an
// [Invoke] event. It returns false if e is corrupt.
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
