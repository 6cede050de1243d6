package explain_test

import (
	"testing"

	"pontoon.dev/go-shim/trace"

	"pontoon.dev/labrun/internal/checkout"
	"pontoon.dev/labrun/internal/labtree"
	"pontoon.dev/labrun/internal/overlay/replace"
)

// The well-known Rafts break no rule, although they differ from Figure 2: they
// have entries of their own, pipeline, answer for a part of what was sent, or ask
// before they stand for election. Whether they pass is not looked at: their
// elections take seconds.
func TestPeersAreClean(t *testing.T) {
	root, err := checkout.Find("")
	if err != nil {
		t.Fatal(err)
	}
	tree, err := labtree.Find(root + "/labtests/src/raft")
	if err != nil {
		t.Fatal(err)
	}
	tests := append(some(), "TestBasicAgree2B", "TestUnreliableChurn2C", "TestSnapshotInstallUnreliable2D")
	if passes() > 1 {
		tests = nil
	}
	for _, name := range []string{replace.Etcd, replace.Hashicorp} {
		t.Run(name, func(t *testing.T) {
			raft, err := replace.FindRaft(name, tree)
			if err != nil {
				t.Fatal(err)
			}
			c := compile(t, raft, "", tests...)
			sent, read := 0, 0
			for range passes() {
				for _, test := range c.program.Tests {
					o := c.once(test)
					if len(o.found) > 0 && !o.found[0].Suspicion {
						t.Error(text(o))
					}
					told, all := understood(o.trace)
					sent, read = sent+all, read+told
				}
			}
			t.Logf("%d of %d requests are described", read, sent)
			if sent == 0 || sent-read > sent/100 {
				t.Errorf("%d of %d requests are described: nothing is found because nothing is read", read, sent)
			}
		})
	}
}

// understood counts the requests, and those that a trace tells about.
func understood(t *trace.Trace) (told, all int) {
	for _, e := range t.Events {
		if e.Kind == trace.Send {
			all++
			if e.Message.Known || e.Message.Type == trace.PreVote {
				told++
			}
		}
	}
	return told, all
}
