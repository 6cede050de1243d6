package hook

import "pontoon.dev/go-shim/trace"

// DescribeValue converts value, the Go struct of an RPC's request or reply, into a trace.Message.
// rpc is the RPC's name, and reply is true for a reply. DescribeValue is meant for a Raft that
// sends its messages as bytes: the decoder passed to [trace.DescribeMessages] can decode them into
// a struct and then call DescribeValue.
func DescribeValue(rpc string, value any, reply bool) trace.Message {
	return (&Call{method: rpc, service: true}).describe(value, reply)
}
