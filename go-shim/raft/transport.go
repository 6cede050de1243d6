package raft

// Transport sends requests to other servers and returns their replies. It is best effort: requests
// and replies may be lost, delayed, duplicated and reordered, but not altered. Package transport
// has implementations for TCP and in memory.
//
// The receiving side passes each request to Node.Handle, and sends the result back as the reply.
// Handle waits for storage, so the receiver needs a goroutine per request or a queue per sender.
// Any server may send to any other, and a request can be 33 MiB long. Treat requests as opaque: not
// all are Raft messages.
//
// A leader cannot tell a silent loss from a slow link, so it resends data without a reply after
// about a second per MiB. A transport that calls done for every request can prevent such copies
// with a method ReportsLosses() bool that returns true. If it drops a request silently all the same,
// as a wrapper that inherits the method may, the retry only comes later: when the follower rejects
// later entries, or after two election timeouts plus a second per 16 KiB.
type Transport interface {
	// Send sends a request and returns without waiting for the network or for another node. The
	// transport owns the request from then on. Send must not call any method of the node.
	//
	// The transport calls done with the reply, which done does not retain. If it knows that the
	// request or the reply was lost, it calls done with an error, so that the leader can retry
	// immediately instead of after a heartbeat interval. done may be called from any goroutine,
	// even from within Send, and does not wait for storage or the network. Calling it more than
	// once is harmless, and never calling it is allowed.
	Send(to uint64, request []byte, done func(reply []byte, err error))
}
