package phrase

import (
	"testing"

	"pontoon.dev/go-shim/trace"
)

// Without the term, a late reply looks like the reply to the latest request.
func TestReturnNamesTheTermOfItsRequest(t *testing.T) {
	received := &trace.Event{Kind: trace.Return, Peer: 1, Flag: true, Message: &trace.Message{}}
	for want, sent := range map[string]*trace.Message{
		"receives 1's reply to RequestVote of term 16": {Type: trace.RequestVote, Known: true, Term: 16},
		"receives 1's reply to KVServer.Get":           {Type: trace.Other, Method: "KVServer.Get"},
		"receives 1's reply to a request":              nil,
	} {
		if got := Event(received, sent); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
