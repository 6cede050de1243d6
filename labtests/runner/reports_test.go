package main

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"pontoon.dev/labrun/internal/fixture"
	"pontoon.dev/labrun/internal/textbook"
)

// servicesLab is a checkout of 2023 or 2025 with the textbook Raft and plain services.
func servicesLab(t *testing.T, year int) *workspace {
	t.Helper()
	builds(t)
	w := newWorkspace(t)
	src := filepath.Join(w.dir, "src")
	put := func(name, from string) error {
		return os.WriteFile(filepath.Join(src, name), []byte(read(t, filepath.Join("testdata", "services", from))), 0o666)
	}
	var err error
	if year == 2023 {
		err = errors.Join(fixture.WriteStudentKV(root(t), w.dir), put("shardctrler/server.go", "shardctrler.go.txt"), os.Remove(filepath.Join(src, "shardctrler", "client.go")))
		textbookRaft(t, year, filepath.Join(src, "raft"))
	} else {
		err = errors.Join(fixture.WriteWhole2025(root(t), w.dir), fixture.AddStudentServices(root(t), w.dir), put("kvraft1/rsm/rsm.go", "rsm.go.txt"))
		textbookRaft(t, year, filepath.Join(src, "raft1"))
	}
	if err != nil {
		t.Fatal(err)
	}
	w.dir = src
	return w
}

// lineOf returns the number of the first line of a source file that contains a text.
func lineOf(t *testing.T, source, text string) int {
	t.Helper()
	before, _, found := strings.Cut(source, text)
	if !found {
		t.Fatalf("no line contains %q", text)
	}
	return strings.Count(before, "\n") + 1
}

// reportCase is a bug, and what labrun must print about it.
type reportCase struct {
	name  string
	year  int
	edits []string // a file, a text in it and its replacement, and so on
	args  string
	// want has patterns for the output on one line. One that starts with ! must not match.
	want []string
	// reference is true if the case needs a C compiler, for the experiment on Pontoon's Raft.
	reference bool
}

func (c reportCase) run(t *testing.T) {
	t.Parallel()
	w := servicesLab(t, c.year)
	for i := 0; i < len(c.edits); i += 3 {
		w.edit(c.edits[i], c.edits[i+1], c.edits[i+2])
	}
	if !c.reference {
		w.env = append(w.env, noTools(t)...)
	}
	cmd := command(t, w.env, append([]string{"test", "-seed", "1"}, strings.Fields(c.args)...)...)
	cmd.Dir = w.dir
	code, out, words := result(t, cmd)
	if lines := strings.Count(out, "\n") + 1; code > 1 || code == 1 && lines > 25 {
		t.Errorf("exit code %d, and %d lines", code, lines)
	}
	if n := strings.Count(words, "running experiments"); n > 1 || n == 0 && strings.Contains(out, "Experiment:") {
		t.Errorf("the experiments were announced %d times", n)
	}
	for _, want := range c.want {
		if pattern, absent := strings.CutPrefix(want, "!"); regexp.MustCompile(pattern).MatchString(strings.Join(strings.Fields(out), " ")) == absent {
			t.Errorf("want %s", want)
		}
	}
	if strings.Contains(out, "?") {
		t.Error("the report asks a question")
	}
	t.Log(words + out)
}

func TestServiceBugsAreNamed(t *testing.T) {
	t.Parallel()
	const rsm, ctrler, batch = "kvraft1/rsm/rsm.go", "shardctrler/server.go", "CommandIndex: rf.lastApplied})"
	for _, c := range []reportCase{
		{"a write is lost on a Raft that repeats an entry", 2025, []string{
			"raft1/raft.go", batch, batch + "\nif rf.lastApplied == 3 && rf.role != leader { batch = append(batch, batch[len(batch)-1]) }",
			"kvraft1/server.go", "	kv.data[put.Key] = ", "if put.Version == 7 {\nreturn rpc.PutReply{Err: rpc.OK}\n}\nkv.data[put.Key] = "},
			"kvraft -run Basic4B", []string{`Cause: .*\(write-lost\)`, `put.Version = 7, at kvraft1/server.go`, `same way on Pontoon's Raft`, `!apply-order`}, true},
		{"Submit outlives its term", 2025, []string{rsm, "100 * time.Millisecond", "time.Hour"},
			"rsm -run LeaderPartition4A", []string{`\(call-pending\)`, `its log ended before that index`, `at rsm/rsm.go:\d+ Submit \(select\)`}, false},
		{"the applier blocks on a Raft with no-ops", 2025, []string{
			"raft1/election.go", "	rf.role = leader\n", "rf.role = leader\nrf.log = append(rf.log, Entry{Term: rf.currentTerm})\n",
			rsm, "caller <- result", "caller <- result\ncaller <- result\ncaller <- result"},
			"rsm -run Basic4A", []string{`Observation: [^.]*\(applier-stuck\)`, `at rsm/rsm.go:\d+ apply \(chan send\)`, `!Cause`, `!after 10m`}, false},
		{"a batching applier waits for its next message", 2025, []string{
			rsm, "	for m := range applyCh {", "for m, batch := (raftapi.ApplyMsg{}), false; ; batch = !batch {\nif batch { m = next(applyCh) } else {\nm = <-applyCh\n}",
			rsm, "func (r *RSM) Submit", "func next(applyCh chan raftapi.ApplyMsg) raftapi.ApplyMsg {\nm := <-applyCh\nreturn m\n}\n\nfunc (r *RSM) Submit",
			rsm, "if caller != nil {", "if caller != nil && m.CommandIndex != 5 {"},
			"rsm -run Basic4A", []string{`\(call-pending\)`, `!applier-stuck`}, false},
		{"a restart omits Restore", 2025, []string{rsm, "		sm.Restore(snapshot)\n", ""},
			"rsm -run TestSnapshot4C", []string{`\(replicas-differ\)`, `had restarted at`, `!restarted later`}, false},
		{"the clerk drops the value", 2025, []string{"kvraft1/client.go", "Value: value, ", ""},
			"kvraft -run Basic4B", []string{`\(value-changed\)`, `its request has no such value`, `kvraft1/client.go:\d+ Put`}, false},
		{"the rebalancing uses the order of a map", 2023, []string{ctrler, "sort.Ints(gids)", "_ = sort.Ints"},
			"shardctrler -run Multi", []string{`Cause: .*\(replicas-differ\)`, `in configs\[\d+\].Shards`, `over the map c.Groups, at shardctrler/server.go`}, false},
		{"a snapshot lacks the data", 2023, []string{"kvraft/server.go", "{kv.applied, kv.data, kv.sessions}", "{kv.applied, map[string]string{}, kv.sessions}"},
			"kvraft -run SnapshotRecover3B", []string{`Cause: .*\(replicas-differ\)`, `in data\["`, `had (restarted|received a snapshot) at`}, false},
		{"Query returns another configuration", 2023, []string{ctrler, "num := op.Num", "num := op.Num\nif num == 1 { num = 2 }"},
			"shardctrler -run Basic", []string{`\(config-wrong\)`, `Query\(1\) returned configuration 2`}, false},
	} {
		t.Run(c.name, c.run)
	}
}

func TestRaftBugsAreTracedBackwards(t *testing.T) {
	t.Parallel()
	const raft, appends, start = "raft/raft.go", "raft/append.go", "	return rf.lastIndex(), rf.currentTerm, true"
	startLine := lineOf(t, textbook.Classic()["raft.go"], start)
	for _, c := range []reportCase{
		{"the leader does not count itself", 2023, []string{appends, "match[rf.me] = rf.lastIndex()", ""},
			"-run TestFailAgree", []string{`\(commit-stalled\)`, "last finds `index <= rf.commitIndex.* with index = 1", `matchIndex\[\d\] = 0`}, false},
		{"ApplyMsg has commitIndex", 2023, []string{raft, "CommandIndex: rf.lastApplied", "CommandIndex: rf.commitIndex"},
			"-run TestFailAgree", []string{`next command in order, and Start returned index`, `!misplaced|stored an entry`}, false},
		{"ApplyMsg has the whole entry", 2023, []string{raft, "rf.base].Command", "rf.base]"},
			"-run BasicAgree", []string{`\(command-changed\)`, `Start\(100\) returned index 1`, `index, at raft.go:\d+`}, false},
		{"heartbeats have a placeholder", 2023, []string{
			appends, "	go func() {", "if len(args.Entries) == 0 { args.Entries = []Entry{{Term: -1}} }\ngo func() {",
			appends, "	if prev < rf.base { //", "if len(entries) == 1 && entries[0].Term < 0 { entries = nil }\nif prev < rf.base { //",
			appends, "	if reply.Success {", "if len(args.Entries) == 1 && args.Entries[0].Term < 0 { args.Entries = nil }\nif reply.Success {"},
			"2B -strict", []string{`PASS ok \S+ [\d.]+s \[go test has not run\]$`}, false},
		{"Start returns the skeleton's term", 2023, []string{raft, start, "return rf.lastIndex(), -1, true"},
			"-run ConcurrentStarts", []string{`Start returned term -1`}, false},
		{"a handler keeps the lock", 2023, []string{appends, "	defer rf.mu.Unlock()\n	if !rf.heardLeader", "if args.Term > 1 {\nreturn\n}\ndefer rf.mu.Unlock()\nif !rf.heardLeader"},
			"-run ReElection", []string{`not ended after 2m`, `Cause: .*\(lock-held\)`, `returned without unlocking, at append.go:\d+ AppendEntries`}, false},
		{"a lock is still held at an unrelated failure", 2023, []string{
			raft, "	go rf.ticker()\n", "go rf.ticker()\nmu := new(sync.Mutex)\ngo func() { mu.Lock() }()\ngo func() { mu.Lock() }()\ntime.Sleep(time.Second)\n",
			raft, start, "return rf.lastIndex(), -1, true"},
			"-run ConcurrentStarts", []string{`Start returned term -1`, `lock-held`, `!Cause: [^.]*\(lock-held\)`}, false},
		{"a deadlock beside a loop that calls GetState", 2023, []string{
			raft, "	go rf.ticker()\n", "go rf.ticker()\ngo func() {\nfor !rf.killed() {\nrf.GetState()\n}\n}()\n",
			raft, start, "rf.GetState()\n" + start},
			"-run BasicAgree -trace off", []string{`not ended after 2m\d+s of virtual time, and its call into your code has not returned`}, false},
		{"a rejected request is resent immediately", 2023, []string{appends, "		rf.persist()\n		return", "return"},
			"-run Persist12C", []string{`Cause: .*\(durable-log\)`, `Also found: .*many-rpcs`}, false},
		{"a passing run breaks a rule", 2023, []string{raft, start, "return rf.lastIndex(), rf.currentTerm + 1, true"},
			"-run BasicAgree -count 2", []string{`in 2 runs that passed.* at raft.go:\d+ Start for more:`}, false},
		{"Start reads its index after unlocking", 2023, []string{raft, start, "rf.mu.Unlock()\nrf.mu.Lock()\n" + start},
			"-run ConcurrentStarts -failfast", []string{fmt.Sprintf(`this is a race. With labrun's delays only at raft.go:(%d|%d) Start`, startLine, startLine+1)}, false},
	} {
		t.Run(c.name, c.run)
	}
}

func TestAllRunsTheWrittenLabs(t *testing.T) {
	t.Parallel()
	l := textbookLab(t, 2023, "", "")
	w := newWorkspace(t)
	w.dir = l.dir
	w.expect(0, `=== test raft\n(?s:.*)--- test raft: ok\n\n=== check\n(?s:.*)--- check: ok\n\ntest raft +ok\ncheck +ok\n(?s:.*)test kvraft +not written\n(?s:.*)PASS \[go test has not run\]\n`, "all", "-virtual")
	w.expect(2, `labrun all runs every lab`, "all", "2A")

	w.expect(0, `go tool pprof -top -cum cpu.prof\n`, "test", "-virtual", "-count", "2", "-cpuprofile", "cpu.prof")
	w.expect(2, `NoSuchTest`, "test", "-run", "NoSuchTest", "-cpuprofile", "cpu.prof") // keeps the profile
	if profile := read(t, filepath.Join(w.dir, "cpu.prof")); !strings.HasPrefix(profile, "\x1f\x8b") {
		t.Errorf("the profile is not compressed with gzip: %q", profile)
	}
}
