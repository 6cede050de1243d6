package trace

import "sync/atomic"

// describer is what DescribeMessages was given last.
var describer atomic.Pointer[func(method string, data []byte, reply bool) (Message, bool)]

// DescribeMessages registers f as the decoder that [Describe] uses for RPC messages that are byte
// slices. f must return false if data is not a message of the Raft implementation that it knows. It
// may be called from any goroutine, and must not retain data. A second call of DescribeMessages
// replaces the decoder.
func DescribeMessages(f func(method string, data []byte, reply bool) (Message, bool)) {
	describer.Store(&f)
}

// Describe decodes the argument or the reply of an RPC that is a []byte, as Pontoon's are. It uses
// the decoder registered with [DescribeMessages], and returns false if there is none or it does not
// recognize data. data is the slice itself, not its gob encoding. The result is fully decoded (see
// Message.Known), except possibly for a PreVote. The caller must fill in its ID, Method and Bytes
// fields.
func Describe(method string, data []byte, reply bool) (Message, bool) {
	f := describer.Load()
	if f == nil || *f == nil {
		return Message{}, false
	}
	return (*f)(method, data, reply)
}
