package raft

import "pontoon.dev/go-shim/internal/core"

// Transport sends requests to other servers and returns their replies. It is best effort: requests
// and replies may be lost, delayed, duplicated and reordered, but not altered. Package transport
// has implementations for TCP and in memory.
//
// The destination's transport passes each request to Node.Handle, and sends the result back as the
// reply. Handle waits for storage, so that transport needs a goroutine per request or a queue per
// sender. Any server may send to any other, and a request can be 33 MiB long. Treat requests as
// opaque: not all are Raft messages. Because of such queues, a follower has one read request in
// flight at a time, unless its transport is or embeds one of Pontoon's.
//
// A leader cannot tell a lost request from a slow one, so by default it resends unacknowledged data
// after about one second per MiB. On a slow link that sends data twice. A transport can avoid this
// by promising to call Send's done callback for every request, even a lost one. It makes the
// promise with this optional method:
//
//	func (t *MyTransport) ReportsLosses(self any) bool { return self == t }
//
// New calls the method with the Transport that it was given. If that is a wrapper that embeds t,
// the comparison is false, as it should be: the wrapper might drop requests itself. Even with the
// promise, the leader eventually resends a request for which done is never called: after two
// election timeouts, plus one second per 16 KiB of the request.
//
// A transport that can tell when another server's process has died shortens the failover by calling
// Node.ReportDown.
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

// deliveryOf returns what a transport promises about lost requests.
func deliveryOf(transport Transport) (delivery core.Delivery) {
	if t, ok := transport.(interface{ ReportsLosses(any) bool }); ok && t.ReportsLosses(transport) {
		return core.DeliveryReported
	}
	return delivery
}
