package lab

import (
	"os"

	"pontoon.dev/go-shim/raft"
	"pontoon.dev/go-shim/trace"
)

// recorder returns the recorder for a new server, or nil. It reads the environment each time, so that
// a process can have servers with and without a trace. Tests replace it.
var recorder = func() *trace.Recorder {
	if os.Getenv(trace.DirEnv) == "" {
		return nil
	}
	return trace.Default()
}

// traceOf returns the values of Config.Trace and Config.TraceGroup for the server with this persister.
func traceOf(p Persister) (*trace.Recorder, uint16) {
	r := recorder()
	if r == nil {
		return nil, 0
	}
	return r, trace.Joined(p)
}

// The trace of the lab's network sees only bytes, so it needs a decoder for Pontoon's messages.
func init() {
	trace.DescribeMessages(func(method string, data []byte, reply bool) (trace.Message, bool) {
		if method != stepMethod {
			return trace.Message{}, false
		}
		m, isReply, ok := raft.Describe(data)
		return m, ok && isReply == reply
	})
}
