package hook

import "pontoon.dev/go-shim/trace"

// DescribeValue recognises a struct as the request or the reply of a Raft's RPC with the given
// name. It is for messages that travel as bytes: see [trace.DescribeMessages].
func DescribeValue(rpc string, value any, reply bool) trace.Message {
	return (&Call{method: rpc, service: true}).describe(value, reply)
}
