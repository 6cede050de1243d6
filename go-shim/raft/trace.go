package raft

import (
	"slices"

	"pontoon.dev/go-shim/internal/core"
	"pontoon.dev/go-shim/internal/observer"
	"pontoon.dev/go-shim/trace"
)

// newObserver is nil if the configuration wants no trace. A server's number is its place
// among the voters. Without Config.Voters, the recorder assigns the numbers.
func newObserver(config *Config) *observer.Node {
	if len(config.Voters) == 0 {
		return observer.New(config.Trace, config.TraceGroup, config.ID, config.Trace.Number)
	}
	voters := slices.Sorted(slices.Values(config.Voters))
	return observer.New(config.Trace, config.TraceGroup, config.ID, func(id uint64) int { return slices.Index(voters, id) })
}

// types are the names that a trace has for PONTOON_MESSAGE numbers.
var types = [...]trace.Type{
	1: trace.AppendEntries, trace.RequestVote, trace.InstallSnapshot, trace.TimeoutNow, trace.ReadIndex, trace.PreVote,
}

// Describe decodes a Raft message for inspection, for example in a test or a log. Pass it a request
// that a node gave to its Transport, or a reply that Node.Handle returned. The second result is
// true for a reply and false for a request. The third is false if the bytes are not a Raft message.
func Describe(message []byte) (m trace.Message, reply, ok bool) {
	_, message = openEnvelope(message)
	info, err := core.Describe(message)
	if err != nil || int(info.Kind) >= len(types) {
		return trace.Message{}, false, false
	}
	return trace.Message{
		Type: types[info.Kind], Known: true, Term: info.Term, Index: info.Index, LogTerm: info.LogTerm,
		Entries: int(info.Entries), EntriesTerm: info.EntriesTerm, Commit: info.Commit, OK: info.OK,
	}, info.IsReply, true
}
