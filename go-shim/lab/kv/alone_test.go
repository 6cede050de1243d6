package kv_test

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"

	"pontoon.dev/go-shim/lab/kv"
)

// What a client of one server is told when the way there loses something.
func TestAlone(t *testing.T) {
	const delivered, requestLost, replyLost = "delivered", "request lost", "reply lost"
	for _, c := range []struct {
		key     string
		version uint64
		first   string // what becomes of the first attempt
		want    kv.Outcome
		err     error
		after   uint64 // the key's version then
	}{
		{"new", 0, delivered, kv.OK, nil, 1},
		{"new", 0, requestLost, kv.OK, nil, 1},
		{"new", 0, replyLost, 0, kv.ErrMaybe, 1},
		{"new", 1, delivered, kv.NoKey, nil, 0},
		{"new", 1, replyLost, kv.NoKey, nil, 0},
		{"old", 1, delivered, kv.OK, nil, 2},
		{"old", 1, replyLost, 0, kv.ErrMaybe, 2},
		{"old", 0, delivered, kv.WrongVersion, nil, 1},
		{"old", 2, requestLost, 0, kv.ErrMaybe, 1},
	} {
		synctest.Test(t, func(t *testing.T) {
			server, fate := kv.NewAlone(), delivered
			client := kv.NewClient(1, func(_ int, request []byte) ([]byte, bool) {
				now := fate
				fate = delivered
				if now == requestLost {
					return nil, false
				}
				return server.Handle(request), now == delivered
			})
			ctx := context.Background()
			if outcome, err := client.TryPutIf(ctx, "old", "before", 0); outcome != kv.OK || err != nil {
				t.Fatal(outcome, err)
			}
			fate = c.first
			outcome, err := client.TryPutIf(ctx, c.key, "after", c.version)
			if outcome != c.want || !errors.Is(err, c.err) {
				t.Errorf("%+v: %v, %v", c, outcome, err)
			}
			done := c.want == kv.OK || c.err != nil && c.first == replyLost
			value, version, err := client.Get(ctx, c.key)
			if err != nil || version != c.after || (value == "after") != done {
				t.Errorf("%+v: then version %d, %q, %v", c, version, value, err)
			}
			if err := client.Put(ctx, "k", "v"); !errors.Is(err, kv.ErrProtocol) {
				t.Errorf("a write with a session: %v", err)
			}
		})
	}
}
