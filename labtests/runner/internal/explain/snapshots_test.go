package explain

import (
	"slices"
	"strings"
	"testing"

	"pontoon.dev/go-shim/trace"
)

// withClient parses a script and adds a client's request, which makes it a service's test.
func withClient(t *testing.T, script string) *trace.Trace {
	t.Helper()
	recorded := parse(t, script)
	request := trace.Event{Kind: trace.Send, Server: trace.None, Peer: 0, Message: &trace.Message{ID: 1, Method: "KVServer.Get"}}
	recorded.Events = slices.Insert(recorded.Events, 2, request)
	return recorded
}

// lagging is server 2, which has applied one entry and is sent a snapshot up to index 8.
const lagging = seen + `
	20 0>1 append t1 e9/1 : yes t1
	20 0>2 append t1 e1/1 : yes t1
	21 2 receive i1
	22 0>2 install t1 i8/1 : yes t1
`

func TestSnapshotsBefore2021AreNotGaps(t *testing.T) {
	upTo7 := ""
	for _, index := range "1234567" {
		upTo7 += "25 1 receive i" + string(index) + "\n"
	}
	for _, c := range []struct{ what, script, rules string }{
		{"the delivery is not recorded", lagging + "30 2 receive i9", ""},
		{"it has no index", lagging + "30 2 receive snap\n31 2 receive i9", ""},
		{"it looks like a command", lagging + upTo7 + "26 1 receive i8 d6\n30 2 receive i8 d5\n31 2 receive i9", ""},
		{"a restart restores it", lagging + "30 2 kill\n31 2 make\n32 2 receive snap\n33 2 receive i9", ""},
		{"an entry overtakes it", lagging + "30 2 receive i9\n31 2 receive snap", "apply-order"},
		{"no snapshot was sent", replace(lagging, "22 0>2 install t1 i8/1 : yes t1", "") + "30 2 receive i9", "apply-order"},
		{"a later gap", lagging + "30 2 receive i9\n31 0>1 append t1 i9/1 e2/1 : yes t1\n32 2 receive i11", "apply-order"},
	} {
		t.Run(c.what, func(t *testing.T) {
			expect(t, withClient(t, c.script), c.rules)
		})
	}
	// Raft's own tests have snapshots only since 2021, and always show the delivery.
	expect(t, parse(t, lagging+"30 2 receive i9"), "apply-order")
}

// Until 2023 parts 3A and 3B are the key/value lab, whose service restores a snapshot itself.
func TestKeyValueTestsMayTakeSnapshots(t *testing.T) {
	restarts := replace(seen, "servers 3", "- start TestRecover3B\n0 0 make\n0 1 make\n0 2 make") + `
		20 0>1 append t1 e3/1 : yes t1
		21 1 receive i1
		21 1 receive i2
		30 1 kill
		31 1 make
		32 1 receive i3
	`
	expect(t, withClient(t, restarts), "")
	expect(t, parse(t, replace(restarts, "30 1 kill", "22 1 enter Snapshot i2\n30 1 kill")), "")
	expect(t, parse(t, restarts), "apply-order")
}

func TestSnapshotMayBringEntries(t *testing.T) {
	const script = seen + `
		20 0>1 append t1 e9/1 : yes t1
		21 0>2 append t1 i9/1 : no t1
		22 0>2 install t1 i7/1 e2 : yes t1
		23 0>2 append t1 i9/1 : yes t1
	`
	expect(t, parse(t, script), "")
	expect(t, parse(t, replace(script, " e2 ", " ")), "consistency-check")
}

func TestCommandAfterNewerSnapshotIsTheCauseIfTheTestRejectsIt(t *testing.T) {
	const script = lagging + "30 2 receive snap i8\n31 2 receive i2\n"
	expect(t, parse(t, script), "") // the service may have rejected the snapshot
	text := written(t, script+"- failure server 2 apply out of order, expected index 9, got 2\n- end fail")
	if !strings.Contains(text, "Cause: Entries were applied out of order") {
		t.Error(text)
	}
}
