package model

import (
	"strings"
	"time"

	"pontoon.dev/go-shim/trace"
	"pontoon.dev/labrun/internal/explain/decode"
)

// This file names the kinds of events and calls that the rules select.

// AcceptsCommand reports whether Start returned true.
func (e Step) AcceptsCommand() bool { return e.Kind == trace.Propose && e.Flag }

// ClaimsLeadership reports whether Start or GetState returned true.
func (e Step) ClaimsLeadership() bool {
	return e.Flag && (e.Kind == trace.Propose || e.Kind == trace.State)
}

// Enters reports whether e begins a call of a Raft's method.
func (e Step) Enters(method string) bool { return e.Kind == trace.Enter && e.Text == method }

// EntersCompaction reports whether e begins a call of Snapshot or CondInstallSnapshot.
func (e Step) EntersCompaction() bool {
	return e.Kind == trace.Enter && strings.HasSuffix(e.Text, "Snapshot")
}

// DeliversCommand reports whether applyCh delivered a command.
func (e Step) DeliversCommand() bool { return e.Kind == trace.Receive && !e.Flag }

// DeliversSnapshot reports whether applyCh delivered a snapshot.
func (e Step) DeliversSnapshot() bool { return e.Kind == trace.Receive && e.Flag }

// GetsReply reports whether a reply reached the sender of its request.
func (e Step) GetsReply() bool { return e.Kind == trace.Return && e.Flag }

// Sends reports whether e sends a request of a type, even one that cannot be read.
func (e Step) Sends(kind trace.Type) bool {
	return e.Kind == trace.Send && e.Message != nil && e.Message.Type == kind
}

// SendsAsLeader reports whether e sends a readable AppendEntries or InstallSnapshot.
func (e Step) SendsAsLeader() bool { return e.Kind == trace.Send && decode.FromLeader(e.Message) }

// SendsAppend reports whether e sends a readable AppendEntries.
func (e Step) SendsAppend() bool { return e.SendsAsLeader() && e.Message.Type == trace.AppendEntries }

// CausedByPeer reports whether an internal event names another server.
func (e Step) CausedByPeer() bool { return e.Peer >= 0 && e.Peer != e.Server }

// FailsTest reports whether e is the test's own failure.
func (e Step) FailsTest() bool {
	endsBadly := e.Kind == trace.TestEnd && !e.Flag
	return e.Server == trace.None && (e.Kind == trace.Failure || endsBadly)
}

// Reports is true if a running server records an event of a kind.
func (c *Cluster) Reports(e Step, kind trace.Kind) bool {
	return e.Kind == kind && c.Server(e.Server).Up
}

// CallAt returns the call of e if e is of a kind, or else nil.
func (c *Cluster) CallAt(e Step, kind trace.Kind) *Call {
	if e.Kind != kind {
		return nil
	}
	return c.Calls[MessageID(e)]
}

// Is reports whether k is a call of a type. It is false for nil.
func (k *Call) Is(kind trace.Type) bool { return k != nil && k.Request.Type == kind }

// OfLeader reports whether k is a readable AppendEntries or InstallSnapshot. It is false for nil.
func (k *Call) OfLeader() bool { return k != nil && decode.FromLeader(k.Request) }

// OfCurrentLeader is like OfLeader, but false if the receiver had already shown a higher term.
func (k *Call) OfCurrentLeader() bool { return k.OfLeader() && k.Request.Term >= k.SeenTerm }

// Rejected reports whether the receiver has replied without success.
func (k *Call) Rejected() bool { return k.Reply != nil && !k.Reply.OK }

// AcceptedAppend reports whether k is an AppendEntries with a successful reply. It is false for nil.
func (k *Call) AcceptedAppend() bool { return k.Is(trace.AppendEntries) && k.HasReply() && k.Reply.OK }

// Carries reports whether the request has an entry with an index.
func (k *Call) Carries(index uint64) bool {
	return k.Request.Index < index && index <= decode.LastCovered(k.Request)
}

// mayChangeLog is true for every RPC of Raft that is not known to leave the log alone.
func (k *Call) mayChangeLog() bool {
	return decode.IsRaft(k.Request) && !decode.IsExtension(k.Request) && !k.Is(trace.RequestVote)
}

// Sender returns the sender with the request's term.
func (k *Call) Sender() decode.ServerTerm {
	return decode.ServerTerm{Server: k.From, Term: k.Request.Term}
}

// Receiver returns the receiver with the request's term.
func (k *Call) Receiver() decode.ServerTerm {
	return decode.ServerTerm{Server: k.To, Term: k.Request.Term}
}

// Led returns a term's leadership if server was the first leader that was seen in it, or else nil.
func (c *Cluster) Led(server int, term uint64) *Leadership {
	if r := c.Leaders[term]; r != nil && r.Leader == server {
		return r
	}
	return nil
}

// Elapsed returns the time from the event at a position to e.
func (r *Run) Elapsed(from int, e Step) time.Duration { return e.At - r.Trace.Events[from].At }
