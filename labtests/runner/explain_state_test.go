package main

import (
	"strings"
	"testing"
)

func TestReportsFollowTheRecordedState(t *testing.T) {
	t.Parallel()
	const raft, appends, kv, rsm, applied = "raft/raft.go", "raft/append.go", "kvraft/server.go", "kvraft1/rsm/rsm.go", "kv.applied = index"
	for _, c := range []reportCase{
		{"heartbeats lack leaderCommit", 2023, []string{appends, "	go func() {", "if len(args.Entries) == 0 { args.LeaderCommit = 0 }\ngo func() {"},
			"-run BasicAgree", []string{`\(commit-unannounced\)`, `commitIndex = 1 \(set at append.go`, `calls Raft.AppendEntries on server \d, at append.go`, `last one had leaderCommit 0`, `!did not commit`}, false},
		{"commitIndex is a position in the slice", 2023, []string{appends, "if last < rf.commitIndex {\n			rf.commitIndex = last", "if last-rf.base < rf.commitIndex {\nrf.commitIndex = last - rf.base"},
			"-run SnapshotBasic", []string{`commitIndex fell from \d+ to \d+ at append.go:\d+ AppendEntries`, `That is below base = \d+`}, false},
		{"a follower rejects a matching log", 2023, []string{appends, "term != args.PrevLogTerm {", "term != args.PrevLogTerm || prev == 1 {"},
			"-run BasicAgree", []string{"finds `term != args.PrevLogTerm \\|\\| prev == 1` true, with term = 1, args.PrevLogTerm = 1, prev = 1, at append.go"}, false},
		{"Raft sends on a nil applyCh", 2023, []string{raft, "	go rf.ticker()\n", "rf.applyCh = nil\ngo rf.ticker()\n"},
			"-run BasicAgree", []string{`\(apply-stalled\)`, `lastApplied moved without a delivery`}, false},
		{"Snapshot waits on a channel", 2023, []string{"raft/snapshot.go", "	if rf == nil {", "<-make(chan bool)\nif rf == nil {"},
			"-run SnapshotBasic", []string{`\(call-stuck\)`, `was waiting at snapshot.go:\d+ Snapshot \(chan receive\)`}, false},
		{"Start panics", 2023, []string{raft, "	rf.advanceCommit()", "_ = rf.log[99]\nrf.advanceCommit()"},
			"-run BasicAgree", []string{`server \d was in Start`, `len\(log\) = 2 `}, false},
		{"a function far below Start panics", 2023, []string{raft, "	rf.advanceCommit()", "func() { func() { func() { _ = rf.log[99] }() }() }()\nrf.advanceCommit()"},
			"-run BasicAgree", []string{`server \d was in Start`}, false},
		{"an accessor panics long after a heartbeat", 2023,
			[]string{appends, "		time.Sleep(heartbeatInterval)", "time.Sleep(heartbeatInterval)\nrf.termAt(9)"},
			"-run InitialElection", []string{`termAt \(raft/raft.go:\d+ < append.go:\d+\)`, `!Before the end`}, false},
		{"lastApplied is lowered", 2023,
			[]string{appends, "	rf.merge(prev, entries)", "rf.merge(prev, entries)\nif rf.lastApplied == 2 { rf.lastApplied = 1 }"},
			"-run BasicAgree", []string{`lastApplied fell from 2 to 1 at append.go:\d+ AppendEntries`}, false},
		{"a service panics after a restart", 2023, []string{kv, applied, applied + "\nif index == 1 { if starts++; starts > 5 { panic(\"again\") } }", kv, "func (kv *KVServer) apply(", "var starts int\n\nfunc (kv *KVServer) apply("},
			"kvraft -run PersistOneClient", []string{`Cause: The code panicked`, `had restarted at`, `!instead of`}, false},
		{"a service exits with a long message", 2023, []string{kv, applied, applied + "\nif index == 3 { log.Fatalf(\"wanted %0900d, got %0900d\", 1, 2) }", kv, "import (", "import (\n\"log\""},
			"kvraft -run Basic3A", []string{`0…0+1, got 0+…0+2 labrun`, `Cause: The code panicked or exited`, `ends the process, at kvraft/server.go:\d+`}, false},
		{"the applier sends on a nil channel", 2025, []string{rsm, "if caller != nil {", "if true {"},
			"rsm -run Basic4A", []string{`\(applier-stuck\)`, `chan send \(nil chan\)`}, false},
		{"a service calls os.Exit", 2025, []string{rsm, "caller <- result", "os.Exit(3)\ncaller <- result", rsm, "import (", "import (\n\"os\""},
			"rsm -run Basic4A", []string{`Cause: The code panicked or exited`, `ends the process, at rsm/rsm.go:\d+`}, false},
		{"the applier waits for a mutex", 2025, []string{rsm, "caller <- result", "caller <- result\nmu := new(sync.Mutex)\nmu.Lock()\nmu.Lock()"},
			"rsm -run Basic4A", []string{`took a lock at rsm/rsm.go:\d+`}, false},
		{"a handler rejects every request", 2025, []string{"kvraft1/server.go", "reply *rpc.PutReply) {", "reply *rpc.PutReply) {\nif args.Version > 2 {\nreply.Err = rpc.ErrWrongLeader\nreturn\n}"},
			"kvraft -run Basic4B", []string{`\(request-repeated\)`, "Before that reply, at .*`args.Version > 2` was true", `!group`}, false},
	} {
		t.Run(c.name, c.run)
	}
}

// In 2026 an exit ends only one server's process, and the test goes on without it.
func TestExitOfAServerProcessIsExplained(t *testing.T) {
	t.Parallel()
	l := ownRaft2026(t, "quit(me)", `import ("log"; "time")

func quit(me int) { time.AfterFunc(100*time.Millisecond, func() { log.Fatalf("server %d gives up", me) }) }
`)
	for _, mode := range []string{"-seed=1", "-real"} {
		code, out, words := l.run(nil, "-impl", "own", "3A", mode, "-failfast", "-jobs", "1")
		if t.Log(words + out); code != 1 || !strings.Contains(out, "gives up") || !strings.Contains(out, "The code panicked or exited") {
			t.Errorf("%s: exit code %d, and the exit is not explained", mode, code)
		}
	}
}
