// The tag keeps this file out of a run in which the course's files replace the bundled ones.

//go:build selftest

package raft

// Tests of the harness itself, as far as they need no working Raft. Their names
// keep them out of the parts: no -run 2A selects them.

import (
	"fmt"
	"regexp"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"6.5840/labrpc"
	"6.5840/selftest"
)

// harnessConfig is a cluster without Rafts. Its network has to be cleaned up.
func harnessConfig(t *testing.T, n int) *config {
	cfg := &config{t: t, n: n}
	cfg.prepare()
	return cfg
}

// harnessCommand is the message for a command.
func harnessCommand(index int, command interface{}) ApplyMsg {
	return ApplyMsg{CommandValid: true, Command: command, CommandIndex: index}
}

// harnessApply hands messages to an applier, and returns when it is done.
func harnessApply(applier func(int, chan ApplyMsg), i int, messages ...ApplyMsg) {
	applyCh := make(chan ApplyMsg, len(messages))
	for _, m := range messages {
		applyCh <- m
	}
	close(applyCh)
	applier(i, applyCh)
}

func TestHarnessPersister(t *testing.T) {
	for _, ps := range []*Persister{{}, MakePersister()} {
		if state, snapshot := ps.ReadRaftState(), ps.ReadSnapshot(); state == nil || snapshot == nil || len(state)+len(snapshot) > 0 {
			t.Errorf("a new persister holds %#v and %#v", state, snapshot)
		}
	}

	ps := MakePersister()
	holds := func(ps *Persister, state, snapshot string) {
		t.Helper()
		if got := ps.ReadRaftState(); string(got) != state || ps.RaftStateSize() != len(state) {
			t.Errorf("the state is %q of size %d, not %q", got, ps.RaftStateSize(), state)
		}
		if got := ps.ReadSnapshot(); string(got) != snapshot || ps.SnapshotSize() != len(snapshot) {
			t.Errorf("the snapshot is %q of size %d, not %q", got, ps.SnapshotSize(), snapshot)
		}
	}
	state, snapshot := []byte("state"), []byte("snap")
	ps.Save(state, snapshot)
	state[0], snapshot[0] = 'X', 'X'
	holds(ps, "state", "snap")
	ps.ReadRaftState()[0], ps.ReadSnapshot()[0] = 'X', 'X'
	holds(ps, "state", "snap")

	copied := ps.Copy()
	ps.Save([]byte("later"), nil)
	holds(ps, "later", "")
	holds(copied, "state", "snap")
	copied.Save(nil, []byte("other"))
	holds(ps, "later", "")
	holds(copied, "", "other")
	if copied.ReadRaftState() == nil {
		t.Error("an erased state reads as nil")
	}
}

func TestHarnessClone(t *testing.T) {
	orig := []byte("abc")
	c := clone(orig)
	orig[0] = 'X'
	if string(c) != "abc" || clone(nil) == nil {
		t.Errorf("%q, %#v", c, clone(nil))
	}
}

func TestHarnessRandstring(t *testing.T) {
	alphabet := regexp.MustCompile(`^[A-Za-z0-9_-]*$`)
	seen := map[string]bool{}
	for _, n := range []int{0, 1, 19, 20, 20, 20, 5000} {
		s := randstring(n)
		if len(s) != n || !alphabet.MatchString(s) {
			t.Errorf("randstring(%d) = %q", n, s)
		}
		// Two of 20 characters are equal with probability 64^-20 = 8e-37.
		if n >= 20 && seen[s] {
			t.Errorf("%q comes twice", s)
		}
		seen[s] = true
	}
	// A character of 64 is missing from 5000 with probability 64 · (63/64)^5000 = 4e-33.
	used := map[rune]bool{}
	for _, r := range randstring(5000) {
		used[r] = true
	}
	if len(used) != 64 {
		t.Errorf("%d different characters", len(used))
	}
	// Three seeds are equal with probability 2^-124.
	if a := makeSeed(); a == makeSeed() && a == makeSeed() {
		t.Error("the seed is a constant")
	}
}

// What a service makes of its commands is tested in package rafttest.
func TestHarnessServices(t *testing.T) {
	cfg := harnessConfig(t, 2)
	defer cfg.net.Cleanup()
	harnessApply(cfg.applierSnap, 1, harnessCommand(1, 1)) // a server that is gone applies nothing
	var snapshot []byte
	for index := 1; index <= 9; index++ {
		_, snapshot = cfg.cluster.Log(0).ApplyNext(index, index)
	}

	neither := ApplyMsg{CommandIndex: 11, Command: 11}
	installed := ApplyMsg{SnapshotValid: true, Snapshot: snapshot, SnapshotIndex: 9}
	harnessApply(cfg.applier, 0, neither, ApplyMsg{SnapshotValid: true}, harnessCommand(10, 10))
	cfg.rafts[1] = new(Raft)
	harnessApply(cfg.applierSnap, 1, neither, installed, harnessCommand(10, 10))
	for index := 1; index <= 11; index++ {
		if count, command := cfg.cluster.NCommitted(index); index < 11 && (count != 2 || command != index) || index == 11 && count > 0 {
			t.Errorf("%d servers have applied %v at index %d", count, command, index)
		}
	}
}

func TestHarnessCrashKeepsWhatWasSaved(t *testing.T) {
	cfg := harnessConfig(t, 2)
	defer cfg.net.Cleanup()
	cfg.crash1(0) // nothing to crash
	if cfg.saved[0].RaftStateSize() != 0 {
		t.Error("something is saved")
	}

	old := MakePersister()
	cfg.saved[0], cfg.saved[1] = old, MakePersister()
	old.Save([]byte("state"), []byte("snapshot"))
	cfg.connected[0] = true
	cfg.crash1(0)
	old.Save([]byte("written by the dying instance"), nil)
	if cfg.connected[0] || string(cfg.saved[0].ReadRaftState()) != "state" || string(cfg.saved[0].ReadSnapshot()) != "snapshot" {
		t.Errorf("saved %q, connected %v", cfg.saved[0].ReadRaftState(), cfg.connected[0])
	}

	cfg.saved[1].Save([]byte("larger than the other"), []byte("a snapshot, which does not count"))
	if n := cfg.LogSize(); n != len("larger than the other") {
		t.Errorf("LogSize is %d", n)
	}
}

// harnessEcho is a service to be reached.
type harnessEcho struct{}

// Reach answers with its argument.
func (harnessEcho) Reach(n int, reply *int) { *reply = n }

// harnessReach makes every server an echo and returns how to try all ends.
func harnessReach(cfg *config) func() string {
	ends := make([][]*labrpc.ClientEnd, cfg.n)
	for i := range ends {
		for j := 0; j < cfg.n; j++ {
			name := fmt.Sprintf("%d to %d", i, j)
			ends[i] = append(ends[i], cfg.net.MakeEnd(name))
			cfg.net.Connect(name, j)
			cfg.endnames[i] = append(cfg.endnames[i], name)
		}
		server := labrpc.MakeServer()
		server.AddService(labrpc.MakeService(harnessEcho{}))
		cfg.net.AddServer(i, server)
	}
	return func() string {
		var reached []string
		for i := range ends {
			for j, end := range ends[i] {
				if end.Call("harnessEcho.Reach", 1, new(int)) {
					reached = append(reached, fmt.Sprintf("%d%d", i, j))
				}
			}
		}
		return strings.Join(reached, " ")
	}
}

func TestHarnessConnect(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		cfg := harnessConfig(t, 3)
		defer cfg.net.Cleanup()
		cfg.disconnect(1) // before there are ends
		reach := harnessReach(cfg)
		steps := []struct {
			change func(i int)
			server int
			want   string
		}{
			{cfg.connect, 0, "00"},
			{cfg.connect, 1, "00 01 10 11"},
			{cfg.connect, 2, "00 01 02 10 11 12 20 21 22"},
			{cfg.disconnect, 1, "00 02 20 22"},
			{cfg.disconnect, 1, "00 02 20 22"},
			{cfg.disconnect, 2, "00"},
			{cfg.connect, 1, "00 01 10 11"},
			{cfg.disconnect, 0, "11"},
			{cfg.crash1, 1, ""},
		}
		for k, step := range steps {
			step.change(step.server)
			if got := reach(); got != step.want {
				t.Errorf("after step %d the ends that work are %q, not %q", k, got, step.want)
			}
		}
		if n := cfg.RpcCount(0); n == 0 {
			t.Error("server 0 has got no RPC")
		}
	})
}

func TestHarnessReport(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		cfg := harnessConfig(t, 2)
		defer cfg.net.Cleanup()
		reach := harnessReach(cfg)
		cfg.connect(0)
		cfg.connect(1)
		reach() // not part of the test
		for index := 1; index <= 4; index++ {
			cfg.cluster.Log(0).Apply(index, index)
		}

		before := int64(0)
		got := selftest.Printed(t, func() {
			cfg.begin("Test (2X): a title")
			before = cfg.BytesTotal()
			for k := 0; k < 3; k++ {
				reach()
			}
			for index := 5; index <= 9; index++ {
				cfg.cluster.Log(0).Apply(index, index)
			}
			time.Sleep(3540 * time.Millisecond)
			cfg.end()
		})
		want := "Test (2X): a title ...\n" +
			fmt.Sprintf("  ... Passed --   3.5  2   12 %7d    5\n", cfg.BytesTotal()-before)
		if got != want {
			t.Errorf("printed\n%sinstead of\n%s", got, want)
		}
	})
}

func TestHarnessIdentifiers(t *testing.T) {
	selftest.Names(t, `Debug DPrintf RaftElectionTimeout internalChurn
		Persister MakePersister config make_config ncpu_once randstring makeSeed
		clone SnapShotInterval snapcommon MAXLOGSIZE`, "^Test|^harness", "raft.go")
}

// A harnessCase makes one mistake in virtual time.
type harnessCase struct {
	name string
	make func(cfg *config)
	want string // in the output; "elapsed 10s" is how long make took
}

// harnessVerdicts runs each case in a process of its own, which has to fail, and
// gives what it prints to check.
func harnessVerdicts(t *testing.T, cases []harnessCase, check func(t *testing.T, name, out string)) {
	for _, c := range cases {
		t.Run(c.name, func(t *testing.T) {
			out, passed := selftest.Child(t, func() {
				synctest.Test(t, func(t *testing.T) {
					cfg := harnessConfig(t, 3)
					defer func() { fmt.Printf("elapsed %v\n", time.Since(cfg.made)) }()
					c.make(cfg)
				})
			})
			if out == "" {
				return
			}
			if passed || !strings.Contains(out, c.want) {
				t.Errorf("passes: %v; the output should have %q:\n%s", passed, c.want, out)
			}
			check(t, c.name, out)
		})
	}
}

// What a Raft may never do ends the process.
func TestHarnessEndsTheProcess(t *testing.T) {
	cases := []harnessCase{
		{"skipped", func(cfg *config) { harnessApply(cfg.applier, 0, harnessCommand(2, 7)) },
			"apply error: server 0 applied index 2 out of order"},
		{"skipped with snapshots", func(cfg *config) {
			cfg.rafts[0] = new(Raft)
			harnessApply(cfg.applierSnap, 0, harnessCommand(2, 7))
		}, "apply error: server 0 applied index 2, but 1 comes next"},
		{"no snapshot", func(cfg *config) {
			cfg.rafts[0] = new(Raft)
			harnessApply(cfg.applierSnap, 0, ApplyMsg{SnapshotValid: true, SnapshotIndex: 9})
		}, "nil snapshot"},
		{"wrong snapshot at a restart", func(cfg *config) {
			cfg.saved[0] = MakePersister()
			cfg.saved[0].Save(nil, []byte{1, 2, 3, 4})
			cfg.start1(0, cfg.applierSnap)
		}, "snapshot decode error"},
	}
	harnessVerdicts(t, cases, func(t *testing.T, name, out string) {
		if strings.Contains(out, "elapsed") || strings.Contains(out, "FAIL") {
			t.Errorf("the process does not end at once:\n%s", out)
		}
	})
}

func TestHarnessEnd(t *testing.T) {
	pass := func(cfg *config, after time.Duration, f func()) {
		cfg.begin("Test (2X): a title")
		time.Sleep(after)
		f()
	}
	cases := []harnessCase{
		{"late end", func(cfg *config) {
			defer cfg.net.Cleanup()
			pass(cfg, 120*time.Second+1, cfg.end)
		}, "longer than 120 seconds"},
		{"late cleanup", func(cfg *config) {
			pass(cfg, 120*time.Second+1, cfg.cleanup)
		}, "longer than 120 seconds"},
		{"failed before", func(cfg *config) {
			defer cfg.net.Cleanup()
			cfg.t.Error("this went wrong")
			pass(cfg, time.Second, cfg.end)
		}, "this went wrong"},
		{"in time", func(cfg *config) {
			pass(cfg, 120*time.Second, cfg.end)
			cfg.cleanup()
			cfg.t.Error("all is well")
		}, "  ... Passed --  120.0  3    0       0    0\n"},
	}
	harnessVerdicts(t, cases, func(t *testing.T, name, out string) {
		if passed := strings.Contains(out, "Passed"); passed != (name == "in time") {
			t.Errorf("passed is %v:\n%s", passed, out)
		}
	})
}
