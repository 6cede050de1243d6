//go:build selftest

package raft

// Tests of the harness itself, as far as they need no working Raft. Their names
// keep them out of the parts.

import (
	"strings"
	"testing"
	"testing/synctest"

	"6.5840/raftapi"
	"6.5840/rafttest"
	"6.5840/selftest"
)

// harnessTest runs f in virtual time with a cluster without Rafts.
func harnessTest(t *testing.T, f func(ts *Test)) {
	t.Setenv("VIS_ENABLE", "never")
	synctest.Test(t, func(t *testing.T) {
		ts := &Test{}
		ts.cluster = rafttest.NewCluster(t, 3, ts)
		f(ts)
	})
}

// apply gives messages to a service of server i that begins, and returns when it
// is done.
func (ts *Test) apply(i int, snapshot bool, messages ...raftapi.ApplyMsg) {
	rs := &rfsrv{log: ts.cluster.NewLog(i), drained: make(chan struct{})}
	applyCh := make(chan raftapi.ApplyMsg, len(messages))
	for _, m := range messages {
		applyCh <- m
	}
	close(applyCh)
	if snapshot {
		rs.applierSnap(applyCh)
	} else {
		rs.applier(applyCh)
	}
	<-rs.drained
}

func harnessCommand(index int, command interface{}) raftapi.ApplyMsg {
	return raftapi.ApplyMsg{CommandValid: true, Command: command, CommandIndex: index}
}

// What a service makes of its commands is tested in package rafttest.
func TestHarnessServices(t *testing.T) {
	harnessTest(t, func(ts *Test) {
		var snapshot []byte
		for index := 1; index <= 9; index++ {
			_, snapshot = ts.cluster.Log(0).ApplyNext(index, index)
		}
		neither := raftapi.ApplyMsg{CommandIndex: 11, Command: 11}
		ts.apply(1, true, neither, raftapi.ApplyMsg{SnapshotValid: true, Snapshot: snapshot, SnapshotIndex: 9}, harnessCommand(10, 10))
		ts.apply(2, false, neither, raftapi.ApplyMsg{SnapshotValid: true}, harnessCommand(1, 1))
		for index, want := range map[int]int{1: 3, 2: 2, 9: 2, 10: 1, 11: 0} {
			if count, command := ts.cluster.NCommitted(index); count != want || count > 0 && command != index {
				t.Errorf("%d servers have applied %v at index %d", count, command, index)
			}
		}
	})
}

// What a Raft may never do ends the process. Each case is one of its own.
func TestHarnessEndsTheProcess(t *testing.T) {
	for name, c := range map[string]struct {
		make func(ts *Test)
		want string
	}{
		"skipped": {func(ts *Test) { ts.apply(0, false, harnessCommand(2, 7)) }, "apply error: server 0 applied index 2 out of order"},
		"of an earlier life": {func(ts *Test) {
			ts.apply(0, false, harnessCommand(1, 7))
			ts.apply(0, false, harnessCommand(2, 7))
		}, "apply error: server 0 applied index 2 out of order"},
		"skipped with snapshots": {func(ts *Test) { ts.apply(0, true, harnessCommand(2, 7)) }, "apply error: server 0 applied index 2, but 1 comes next"},
		"no snapshot":            {func(ts *Test) { ts.apply(0, true, raftapi.ApplyMsg{SnapshotValid: true}) }, "apply error: nil snapshot"},
	} {
		t.Run(name, func(t *testing.T) {
			out, passed := selftest.Child(t, func() { harnessTest(t, c.make) })
			if out != "" && (passed || !strings.Contains(out, c.want) || strings.Contains(out, "FAIL")) {
				t.Errorf("the output should have %q:\n%s", c.want, out)
			}
		})
	}
}

func TestHarnessIdentifiers(t *testing.T) {
	selftest.Names(t, `Debug DPrintf RaftElectionTimeout internalChurn SnapShotInterval snapcommon
		MAXLOGSIZE Test makeTest rfsrv newRfsrv useRaftStateMachine`, "^Test.|^harness", "raft.go")
}
