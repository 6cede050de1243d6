// Package tracefile reads a trace for an explanation. Unlike package trace, which returns every recorded line,
// it joins the steps in which a Raft rebuilds its log.
package tracefile

import "pontoon.dev/go-shim/trace"

// Read is like trace.Read.
func Read(paths ...string) (*trace.Trace, error) {
	t, err := trace.Read(paths...)
	return joined(t), err
}

// ReadFirst is like trace.ReadFirst.
func ReadFirst(path string, limit int) (t *trace.Trace, more bool, err error) {
	t, more, err = trace.ReadFirst(path, limit)
	return joined(t), more, err
}

// ReadLast is like trace.ReadLast.
func ReadLast(path string, detailed int) (*trace.Trace, error) {
	t, err := trace.ReadLast(path, detailed)
	return joined(t), err
}

func joined(t *trace.Trace) *trace.Trace {
	if t != nil {
		t.Lines = joinLogWrites(t.Lines)
	}
	return t
}
