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

// Describe decodes an RPC's request or reply, for a Raft that sends its messages as byte slices, as
// Pontoon does. Pass the slice itself as data, not its gob encoding. Describe calls the decoder
// that was registered with [DescribeMessages]. It returns false if there is no decoder, or if the
// decoder does not recognize the bytes.
//
// The caller must fill in the ID, Method and Bytes fields of the result. The decoder sets the
// others, but it may describe a PreVote message only as text (see [PreVote]).
func Describe(method string, data []byte, reply bool) (Message, bool) {
	f := describer.Load()
	if f == nil || *f == nil {
		return Message{}, false
	}
	return (*f)(method, data, reply)
}
