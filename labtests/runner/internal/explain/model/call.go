package model

import (
	"pontoon.dev/go-shim/trace"
	"pontoon.dev/labrun/internal/explain/decode"
)

// Call is a request and what became of it. Indices are of its events in the
// trace, -1 for those that were not seen.
type Call struct {
	From, To                         int
	Sent, Handled, Replied, Returned int
	FromIncarnation, ToIncarnation   int // toLife is the one that handled it; 0: it had ended
	Request, Reply                   *trace.Message
	Arrived                          bool // the answer did
	SenderUncertain                  bool // what is left of a killed server has sent it, or nobody knows which life
	// What is left of a killed server has sent it for certain, or got the answer.
	sentAfterKill, returnedAfterKill bool
	Overtaken                        bool // a later request of a leader was handled before
	Alone                            bool // as it was handled: no other request that may change the log was
	Followed                         bool // another such request began to be handled before this one's reply
	duringUnreadable                 bool // a request that cannot be read was being handled when this one began
	// What the receiver was known to be when it began to handle the request.
	SeenTerm    uint64 // the highest term it had been seen in
	SeenTermAt  int
	Tail        decode.Position
	TailVersion int
}

// Verified reports whether a yes means that the receiver has looked into its log.
func (c *Cluster) Verified(k *Call) bool {
	return k.Request.Entries > 0 || c.ChecksHeartbeats || c.SelfReports[k.To]
}

// HasReply reports whether both sides of a call can be read.
func (k *Call) HasReply() bool {
	return decode.Readable(k.Request) && k.Reply != nil && k.Reply.Known && k.Reply.Term < decode.Implausible
}

// ReceiverAlive reports whether the one that answered was alive all the time. What a
// server says while it is being killed may arrive, too.
func (k *Call) ReceiverAlive() bool { return k.ToIncarnation > 0 }

// Granted reports whether the call brought a vote.
func (k *Call) Granted() bool {
	return k.HasReply() && k.Request.Type == trace.RequestVote && k.Reply.OK
}

// Acknowledged is up to where the call says that the receiver's log agrees with
// the sender's, 0 if it does not say.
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

// Commits is up to where the receiver may have committed because of the call.
func (k *Call) Commits() uint64 {
	switch {
	case k.Request.Type == trace.InstallSnapshot:
		return k.Request.Index
	case k.HasReply() && !k.Reply.OK:
		return 0
	}
	return k.Request.Commit
}

// CallKey is a call of a server's method in its present life.
type CallKey struct {
	Server int
	Number uint64
}
