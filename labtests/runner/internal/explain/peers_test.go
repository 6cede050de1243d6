package explain_test

import (
	"slices"
	"testing"

	"pontoon.dev/go-shim/trace"

	"pontoon.dev/labrun/internal/checkout"
	"pontoon.dev/labrun/internal/labtree"
	"pontoon.dev/labrun/internal/overlay/replace"
	"pontoon.dev/labrun/internal/virtual"
)

// mustPass are the lab tests that check the peers' adapters: indexes that hide the Raft's own entries, bursts of
// commands, restarts, snapshots and lost messages. Other tests can fail because the peers' elections take seconds.
var mustPass = []string{
	"TestBasicAgree2B", "TestConcurrentStarts2B", "TestRejoin2B", "TestBackup2B", "TestPersist12C", "TestUnreliableAgree2C",
	"TestUnreliableChurn2C", "TestSnapshotInstallCrash2D", "TestSnapshotAllCrash2D",
}

// The well-known Rafts break no rule, although they differ from Figure 2: they have entries of their own,
// pipeline, acknowledge a part of a request, or use PreVote.
func TestPeersAreClean(t *testing.T) {
	root, err := checkout.Find("")
	if err != nil {
		t.Fatal(err)
	}
	tree, err := labtree.Find(root + "/labtests/src/raft")
	if err != nil {
		t.Fatal(err)
	}
	tests := slices.Concat(some(), mustPass, []string{"TestSnapshotInstallUnreliable2D"})
	slices.Sort(tests)
	tests = slices.Compact(tests)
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
			for pass := range uint64(passes()) {
				for _, test := range c.program.Tests {
					o := c.in(t).once(test, virtual.Seed(pass+1)...)
					if len(o.found) > 0 && !o.found[0].Suspicion || pass == 0 && o.How() != virtual.Pass && slices.Contains(mustPass, test) {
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
