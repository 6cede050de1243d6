package lab

import (
	"errors"

	"pontoon.dev/go-shim/internal/stack"
)

// stepMethod is the name of the only RPC.
const stepMethod = "Raft.Step"

var errNoReply = errors.New("no reply")

// network is the lab's RPC package as a raft.Transport. Incoming requests arrive at Raft.Step.
type network struct {
	call   func(server int, method string, args []byte, reply *[]byte) bool // Options.Call
	killed *killSignal
}

// Send starts a goroutine for each request, because the labs may delay a call for seconds.
//
// Rule 56: An RPC that takes seconds to fail does not delay other RPCs.
func (n *network) Send(to uint64, request []byte, done func([]byte, error)) {
	go func() {
		stack.Grow()
		if n.killed.isSet() {
			return
		}
		if reply, ok := n.roundTrip(int(to), request); ok {
			done(reply, nil)
		} else {
			done(nil, errNoReply)
		}
	}()
}

// roundTrip makes one RPC. An empty reply comes from a server that has stopped, and counts as none.
func (n *network) roundTrip(server int, request []byte) (reply []byte, ok bool) {
	ok = n.call(server, stepMethod, request, &reply)
	return reply, ok && len(reply) > 0
}
