package kv_test

import (
	"context"
	"errors"
	"testing"

	"pontoon.dev/go-shim/lab/kv"
)

func TestCallWithAnEndedContextSendsNothing(t *testing.T) {
	ended, cancel := context.WithCancel(context.Background())
	cancel()
	client := kv.NewClient(3, func(int, []byte) ([]byte, bool) {
		t.Fatal("a request is sent")
		return nil, false
	})
	errorOf := func(_ any, err error) error { return err }
	_, _, getErr := client.Get(ended, "key")
	for call, err := range map[string]error{
		"Get":      getErr,
		"Query":    errorOf(client.Query(ended, nil)),
		"Write":    errorOf(client.Write(ended, nil)),
		"Put":      client.Put(ended, "key", "value"),
		"Append":   client.Append(ended, "key", "value"),
		"PutIf":    errorOf(client.PutIf(ended, "key", "value", 0)),
		"TryPutIf": errorOf(client.TryPutIf(ended, "key", "value", 0)),
	} {
		if !errors.Is(err, context.Canceled) {
			t.Errorf("%s returns %v", call, err)
		}
	}
}
