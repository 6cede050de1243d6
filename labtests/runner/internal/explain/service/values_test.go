package service

import (
	"testing"

	"pontoon.dev/go-shim/trace"
)

func TestAGetNeedsNoClientIDInItsEntry(t *testing.T) {
	for method, want := range map[string]bool{"Get": false, "Put": true} {
		what, guess := changedInEntry("{Key:k ClientId:0 Seq:0}", "Key:k ClientId:77 Seq:5", &trace.Operation{Method: method, Key: "k"})
		if (what != "") != want || guess != want {
			t.Errorf("%s: got %q", method, what)
		}
	}
}
