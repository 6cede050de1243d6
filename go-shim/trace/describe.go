package trace

import "sync/atomic"

// describer is what DescribeMessages was given last.
var describer atomic.Pointer[func(method string, data []byte, reply bool) (Message, bool)]

// DescribeMessages registers the decoder that Describe uses for messages that are byte slices. f
// may be called from any goroutine, and must not retain data. It returns false if data is not a
// message of its Raft implementation. A second call replaces the decoder.
func DescribeMessages(f func(method string, data []byte, reply bool) (Message, bool)) {
	describer.Store(&f)
}

// Describe decodes an RPC argument or reply that is a []byte, as Pontoon's are. data is the slice
// itself, not its gob encoding. The result is Known, or is a PreVote. The caller sets ID, Method
// and Bytes. Describe returns false if no decoder is registered or the decoder does not recognize
// data.
func Describe(method string, data []byte, reply bool) (Message, bool) {
	f := describer.Load()
	if f == nil || *f == nil {
		return Message{}, false
	}
	return (*f)(method, data, reply)
}
