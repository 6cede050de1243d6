package model

import (
	"pontoon.dev/go-shim/trace"
	"pontoon.dev/labrun/internal/explain/decode"
)

// Call is one RPC. Sent, Handled, Replied and Returned are positions in the trace, or -1.
type Call struct {
	From, To                         int
	Sent, Handled, Replied, Returned int
	FromIncarnation, ToIncarnation   int // ToIncarnation is 0 if a killed instance handled it
	Request, Reply                   *trace.Message
	Arrived                          bool // the reply reached the sender
	SenderUncertain                  bool // the sender was a killed or an unknown instance
	// A killed instance certainly sent the request, or received the reply.
	sentAfterKill, returnedAfterKill bool
	Overtaken                        bool // a later request of a leader was handled before
	Alone                            bool // no other request that may change the log was being handled when it began
	Followed                         bool // another such request began to be handled before this one's reply
	duringUnreadable                 bool // a request that cannot be read was being handled when this one began
	// What was known about the receiver when it began to handle the request.
	SeenTerm    uint64 // the highest term it had been seen in
	SeenTermAt  int
	Tail        decode.Position
	TailAt      int
	TailVersion int
}

// Verified reports whether a successful reply implies that the receiver checked its log.
func (c *Cluster) Verified(k *Call) bool {
	return k.Request.Entries > 0 || c.ChecksHeartbeats || c.SelfReports[k.To]
}

// HasReply reports whether both sides of a call can be read.
func (k *Call) HasReply() bool {
	return decode.Readable(k.Request) && k.Reply != nil && k.Reply.Known && k.Reply.Term < decode.Implausible
}

// ReceiverAlive reports whether the receiver ran throughout the call. A server may still reply while it is
// being killed.
func (k *Call) ReceiverAlive() bool { return k.ToIncarnation > 0 }

// Granted reports whether the reply granted a vote.
func (k *Call) Granted() bool {
	return k.HasReply() && k.Request.Type == trace.RequestVote && k.Reply.OK
}

// Acknowledged returns the index up to which the reply says that the logs match, or 0.
func (k *Call) Acknowledged() uint64 {
	if !k.HasReply() {
		return 0
	}
	switch k.Request.Type {
	case trace.AppendEntries:
		if k.Reply.OK {
			return max(decode.LastCovered(k.Request), k.Reply.Index)
		}
	case trace.InstallSnapshot:
		if k.Reply.Term <= k.Request.Term {
			return decode.LastCarried(k.Request)
		}
	}
	return 0
}

// Commits returns the highest index that the receiver may have committed because of the call.
func (k *Call) Commits() uint64 {
	switch {
	case k.Request.Type == trace.InstallSnapshot:
		return k.Request.Index
	case k.HasReply() && !k.Reply.OK:
		return 0
	}
	return k.Request.Commit
}

// CallKey identifies a call of a method in a server's current incarnation.
type CallKey struct {
	Server int
	Number uint64
}
