package kv

import (
	"bytes"
	"context"
	"testing"
)

// FuzzProtocol uses bytes as a snapshot, as a request to a server, and as the reply to each call of a client.
func FuzzProtocol(f *testing.F) {
	store := NewStore()
	store.Apply(encode(opPut, "k", "v"))
	for _, command := range [][]byte{encode(opGet, "k", ""), encode(opAppend, "k", "x"), encode(opPutIf, "k", "\x01w")} {
		f.Add(store.Snapshot(), request{kind: requestQuery, command: command}.encode())
		f.Add(store.Snapshot(), request{requestWrite, 1, 2, command}.encode())
	}
	f.Add([]byte{}, []byte{replyDone, byte(OK), 1, 'v'})
	f.Fuzz(func(t *testing.T, snapshot, message []byte) {
		server := NewAlone()
		server.store.Restore(snapshot) // a rejected snapshot leaves the empty store
		if len(server.Handle(bytes.Clone(message))) == 0 {
			t.Error("the reply is empty")
		}
		again := NewStore()
		if err := again.Restore(server.store.Snapshot()); err != nil || !bytes.Equal(again.Snapshot(), server.store.Snapshot()) {
			t.Errorf("the store differs after a snapshot: %v", err)
		}

		for _, call := range []func(context.Context, *Client){
			func(ctx context.Context, c *Client) { c.Get(ctx, "k") },
			func(ctx context.Context, c *Client) { c.PutIf(ctx, "k", "v", 1) },
			func(ctx context.Context, c *Client) { c.TryPutIf(ctx, "k", "v", 1) },
		} {
			ctx, cancel := context.WithCancel(context.Background())
			call(ctx, NewClient(5, func(server int, _ []byte) ([]byte, bool) {
				if server > 0 { // the client would ask forever
					cancel()
				}
				return message, true
			}))
			cancel()
		}
	})
}
