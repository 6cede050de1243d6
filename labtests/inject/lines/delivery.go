package lines

import (
	"reflect"

	"pontoon.dev/go-shim/trace"
)

// delivery identifies a message on an applyCh. Its index is unknownIndex if the message cannot be
// read before it is sent.
type delivery struct {
	channel  uintptr
	snapshot bool
	index    int64
}

const unknownIndex = -1 << 63

// sends has the stacks that have sent messages which were not received yet.
var sends = map[delivery]string{}

// maxSends bounds sends, for channels from which no recorded receiver takes messages.
const maxSends = 1 << 14

// BeforeDelivery, if not nil, is called by [Deliver] with its channel, and may block. Set it before any Raft starts.
var BeforeDelivery func(channel any)

// Deliver notes that the calling source line is about to send a message on a Raft's applyCh, so
// that [Delivery] can report this line when the message is received. It returns the message
// unchanged, so that a call can wrap the expression that is sent.
//
// If evaluating that expression a second time could have side effects, pass a placeholder such as 0
// instead. The line is then noted for any message on the channel.
func Deliver(channel, message any) any {
	if BeforeDelivery != nil {
		BeforeDelivery(channel)
	}
	if current() == nil {
		return message
	}
	key := delivery{channel: reflect.ValueOf(channel).Pointer(), index: unknownIndex}
	if v := reflect.ValueOf(message); v.Kind() == reflect.Struct {
		index := v.FieldByName("CommandIndex")
		if valid := v.FieldByName("SnapshotValid"); valid.Kind() == reflect.Bool && valid.Bool() {
			key.snapshot, index = true, v.FieldByName("SnapshotIndex")
		} else if !index.IsValid() { // 2017
			index = v.FieldByName("Index")
		}
		if index.CanInt() {
			key.index = index.Int()
		}
	}
	if len(sends) == maxSends {
		clear(sends)
	}
	sends[key] = callers().text
	return message
}

// isDelivering reports whether a stack has begun a send on applyCh that has not been received.
func isDelivering(stack string) bool {
	for _, sender := range sends {
		if sender == stack {
			return true
		}
	}
	return false
}

// Delivery returns the source line that sent a message on the applyCh channel, as noted by
// [Deliver]. e is the event that records the receipt of that message. The result has one element,
// or is nil if the line is unknown.
func Delivery(channel any, e *trace.Event) []trace.Line {
	g := current()
	if g == nil {
		return nil
	}
	address := reflect.ValueOf(channel).Pointer()
	// Until 2020 a snapshot is an ApplyMsg like any other.
	for _, key := range []delivery{{address, e.Flag, int64(e.Index)}, {address, false, int64(e.Index)}, {address, false, unknownIndex}} {
		if stack := sends[key]; stack != "" {
			if key.index != unknownIndex {
				delete(sends, key)
			}
			return []trace.Line{g.server.line(trace.LineDelivery, stack)}
		}
	}
	return nil
}
