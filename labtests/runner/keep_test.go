package main

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"pontoon.dev/labrun/internal/cli"
	"pontoon.dev/labrun/internal/fixture"
)

// A key/value service that knows only the Raft of the lab runs on Pontoon's, in
// the API of an early year and of a late one. Its clients never rest.
func TestKeepAServiceThatWorks(t *testing.T) {
	t.Parallel()
	l := newLab(t, 2022, func(dir string) error { return fixture.AddStudentKV(root(t), 2022, dir) })
	code, out, words := l.run(nil, "-part", "kv", "-keep", "kvraft", "-virtual")
	if code != 0 || strings.Count(out, "... Passed --") != 2 || !strings.Contains(words, "testing your kvraft on Pontoon in ") {
		t.Errorf("exit code %d\n%s%s", code, out, words)
	}

	whole := &lab{t: t, dir: t.TempDir(), tmp: t.TempDir()}
	err := fixture.WriteStudentKV(root(t), whole.dir)
	if err == nil {
		whole.hash, err = fixture.Hash(whole.dir)
	}
	if err != nil {
		t.Fatal(err)
	}
	code, out, words = whole.run(nil, "-part", "kv", "-keep", "kvraft", "-virtual")
	if code != 0 || strings.Count(out, "... Passed --") != 26 {
		t.Errorf("exit code %d\n%s%s", code, out, words)
	}
}

// Since 2025 a service is several packages. Pontoon's and the student's meet where the lab
// says how, whichever of them stay.
func TestKeepPackagesSince2025(t *testing.T) {
	t.Parallel()
	l := newLab(t, 2025, func(dir string) error { return fixture.AddStudentServices(root(t), dir) })
	for keep, passed := range map[string]int{
		"kvraft": 3, "shardkv": 1, "shardkv,shardctrler": 1, "shardkv,shardgrp": 1, "shardkv,shardctrler,shardgrp": 1,
	} {
		if code, out, words := l.run(nil, "-virtual", "-keep", keep); code != 0 || strings.Count(out, "... Passed --") != passed {
			t.Errorf("%s: exit code %d\n%s%s", keep, code, out, words)
		}
	}
	for _, keep := range []string{"shardctrler", "shardgrp", "shardctrler,shardgrp"} {
		if code, out, words := l.run(nil, "-virtual", "-part", "shardkv", "-keep", keep); code != 0 || strings.Count(out, "... Passed --") != 1 {
			t.Errorf("%s: exit code %d\n%s%s", keep, code, out, words)
		}
	}
}

// A service may use more of the student's other packages than the lab asks for.
func TestKeepAServiceThatNeedsItsOwnRSM(t *testing.T) {
	t.Parallel()
	l := newLab(t, 2025, func(dir string) error {
		kvraft := filepath.Join(dir, "src", "kvraft1")
		return errors.Join(fixture.AddStudentServices(root(t), dir),
			edit(t, filepath.Join(kvraft, "server.go"), "Kill() {}", "Kill() { kv.rsm.Close() }"),
			edit(t, filepath.Join(kvraft, "rsm", "rsm.go"), "// Raft is", "func (rsm *RSM) Close() {}\n\n// Raft is"))
	})
	code, _, words := l.run(nil, "-keep", "kvraft")
	if code != cli.ExitUsage || !strings.Contains(words, "keep that too, as in -keep kvraft,rsm") || !strings.Contains(words, "kv.rsm.Close undefined") {
		t.Errorf("exit code %d\n%s", code, words)
	}
}

// Many services have a Raft that does more than the lab asks for.
func TestKeepAServiceThatNeedsItsOwnRaft(t *testing.T) {
	t.Parallel()
	l := newLab(t, 2020, func(dir string) error {
		if err := fixture.AddStudentKV(root(t), 2020, dir); err != nil {
			return err
		}
		return os.WriteFile(filepath.Join(dir, "src", "kvraft", "more.go"), []byte("package kvraft\n\nimport \"../raft\"\n\nvar _ = (&raft.Raft{}).TakeSnapshot\n"), 0o666)
	})
	code, _, words := l.run(nil, "-part", "3A", "-keep", "kvraft")
	if code != cli.ExitUsage || !strings.Contains(words, "Raft.TakeSnapshot (more.go:5)") || !strings.Contains(words, "leave out -keep, or run it on your own Raft with -impl own") || strings.Count(words, "\n") != 1 {
		t.Errorf("exit code %d\n%s", code, words)
	}
}

// Until 2020 the lab does not say how Raft and a service exchange snapshots.
func TestKeepAServiceWithSnapshotsOfItsOwn(t *testing.T) {
	t.Parallel()
	l := newLab(t, 2020, func(dir string) error {
		if err := fixture.AddStudentKV(root(t), 2020, dir); err != nil {
			return err
		}
		own := "\n\nfunc (rf *Raft) TakeSnapshot(data []byte, lastTerm, lastIndex int) {}\n"
		return errors.Join(
			edit(t, filepath.Join(dir, "src", "raft", "raft.go"), "\n\n// Start asks", own+"\n// Start asks", "type Raft struct {", "type Raft struct {\n\tStore *Persister\n\tMe int\n"),
			edit(t, filepath.Join(dir, "src", "kvraft", "server.go"), "kv.rf.Snapshot(index, kv.snapshot())", "kv.rf.TakeSnapshot(kv.snapshot(), 0, index)",
				"persister, applyCh)\n", "persister, applyCh)\n\tif kv.rf.Store != persister || kv.rf.Me != me {\n\t\tpanic(\"wrong fields\")\n\t}\n",
				"m.SnapshotValid && m.SnapshotIndex > kv.applied", "!m.CommandValid && m.CommandIndex > kv.applied", "kv.restore(m.Snapshot)", "kv.restore(m.Command.([]byte))"))
	})
	if code, out, words := l.run(nil, "-virtual", "-part", "kv", "-keep", "kvraft"); code != 0 || strings.Count(out, "... Passed --") != 2 {
		t.Errorf("exit code %d\n%s%s", code, out, words)
	}
}

// edit puts other words into a file.
func edit(t *testing.T, file string, words ...string) error {
	text, err := os.ReadFile(file)
	for i := 0; i < len(words); i += 2 {
		if !strings.Contains(string(text), words[i]) {
			t.Errorf("no %q in %s", words[i], file)
		}
	}
	return errors.Join(err, os.WriteFile(file, []byte(strings.NewReplacer(words...).Replace(string(text))), 0o666))
}

// edited is a student's key/value service with other words in its server.go.
func edited(t *testing.T, words ...string) func(dir string) error {
	return func(dir string) error {
		if err := fixture.AddStudentKV(root(t), 2024, dir); err != nil {
			return err
		}
		return edit(t, filepath.Join(dir, "src", "kvraft", "server.go"), words...)
	}
}

// What a service asks of Raft beyond the lab has the right values, too. What it prints
// for debugging is folded.
func TestKeepAServiceWithWishes(t *testing.T) {
	t.Parallel()
	l := newLab(t, 2024, edited(t,
		"\tkv.rf.Kill()\n", "\tkv.rf.Kill()\n\tif !kv.rf.Killed() || kv.rf.IsLeader() {\n\t\tpanic(\"it lives\")\n\t}\n",
		"persister, applyCh)\n", "persister, applyCh)\n\tif kv.rf.GetId() != me {\n\t\tpanic(\"wrong index\")\n\t}\n",
		"\t\tcase m := <-applyCh:\n", `		case m := <-applyCh:
			if id := kv.rf.GetLeader(); m.CommandValid && m.CommandTerm == 0 || m.CommandTerm > kv.rf.CurrentTerm() || kv.rf.GetRaftStateSize() == 0 || id < -1 || id > 2 {
				panic("a strange Raft")
			}
			println("debugging", m.CommandIndex)
`))
	code, out, words := l.run(nil, "-virtual", "-part", "kv", "-keep", "kvraft")
	if code != 0 || strings.Count(out, "... Passed --") != 2 || strings.Contains(out, "debugging") || strings.Count(out, "more lines: -v prints them") != 2 {
		t.Errorf("exit code %d\n%s%s", code, out, words)
	}
}

// restartTest loses all servers but for what is persisted.
const restartTest = `package kvraft

import "testing"

func TestRestart4B(t *testing.T) {
	cfg := make_config(t, 3, false, 1000)
	defer cfg.cleanup()
	ck := cfg.makeClient(cfg.All())
	ck.Put("a", "b")
	for i := 0; i < 100; i++ {
		ck.Put("c", "d")
	}
	for i := 0; i < 3; i++ {
		cfg.ShutdownServer(i)
	}
	for i := 0; i < 3; i++ {
		cfg.StartServer(i)
	}
	cfg.ConnectAll()
	if got := ck.Get("a"); got != "b" {
		t.Fatalf("a is %q", got)
	}
}
`

// The service must read its snapshot after a restart, as on the paper's Raft.
func TestKeepAServiceThatNeverReadsItsSnapshot(t *testing.T) {
	t.Parallel()
	for restores, wantCode := range map[string]int{"kv.restore(persister.ReadSnapshot())": 0, "kv.restore(nil)": 1} {
		change := edited(t, "kv.restore(persister.ReadSnapshot())", restores)
		l := newLab(t, 2024, func(dir string) error {
			return errors.Join(change(dir), os.WriteFile(filepath.Join(dir, "src", "kvraft", "more_test.go"), []byte(restartTest), 0o666))
		})
		code, out, words := l.run(nil, "-virtual", "-run", "Restart4B", "-part", "kv", "-keep", "kvraft")
		if warns := strings.Contains(out, "call persister.ReadSnapshot when it starts"); code != wantCode || warns != (code == 1) {
			t.Errorf("%s: exit code %d\n%s%s", restores, code, out, words)
		}
	}
}

// The reason of a failure is a snapshot that the service did nothing with.
func TestKeepAServiceThatIgnoresSnapshots(t *testing.T) {
	t.Parallel()
	testIgnoredSnapshot(t, edited(t, "} else if m.SnapshotValid && m.SnapshotIndex > kv.applied {\n\t\t\t\tkv.restore(m.Snapshot)\n", ""), 105)
	testIgnoredSnapshot(t, edited(t, "\t\tcase m := <-applyCh:\n", "\t\tcase m := <-applyCh:\n\t\t\tif !m.CommandValid {\n\t\t\t\tcontinue\n\t\t\t}\n"), 104)
}

func testIgnoredSnapshot(t *testing.T, change func(dir string) error, line int) {
	l := newLab(t, 2024, func(dir string) error {
		return errors.Join(change(dir), os.WriteFile(filepath.Join(dir, "src", "kvraft", "more_test.go"), []byte(`package kvraft

import (
	"testing"
	"time"
)

func TestMissing4B(t *testing.T) {
	cfg := make_config(t, 3, false, 1000)
	defer cfg.cleanup()
	ck := cfg.makeClient(cfg.All())
	cfg.ShutdownServer(0)
	ck.Put("a", "b")
	for i := 0; i < 100; i++ {
		ck.Put("c", "d")
	}
	cfg.StartServer(0)
	cfg.ConnectAll()
	time.Sleep(3 * time.Second)
	if kv := cfg.kvservers[0]; kv.data["a"] != "b" {
		t.Fatal("a is missing")
	}
}
`), 0o666))
	})
	code, out, words := l.run(nil, "-run", "Missing4B", "-part", "kv", "-keep", "kvraft")
	if code != 1 || !strings.Contains(out, fmt.Sprintf("server.go:%d: the service ignored a snapshot", line)) || !strings.Contains(out, "a is missing") {
		t.Errorf("exit code %d\n%s%s", code, out, words)
	}
}

// Checkouts with files of several years run.
func TestMixtures(t *testing.T) {
	t.Parallel()
	builds(t)
	for _, c := range []struct {
		mix  fixture.Mix
		drop string // a method of its persister
	}{
		{fixture.Mix{Config: 2024, Persister: 2022}, ""},
		{fixture.Mix{Config: 2024, Persister: 2022}, "SaveRaftState"},
		{fixture.Mix{Config: 2021, Persister: 2020, Fields: true}, ""},
		{fixture.Mix{Config: 2018, Persister: 2017, Gob: true}, ""},
	} {
		l := &lab{t: t, dir: t.TempDir(), tmp: t.TempDir()}
		err := fixture.WriteMix(root(t), c.mix, l.dir)
		if err == nil && c.drop != "" {
			file := filepath.Join(l.dir, "src", "raft", "persister.go")
			var text []byte
			text, err = os.ReadFile(file)
			err = errors.Join(err, os.WriteFile(file, bytes.Replace(text, []byte(") "+c.drop+"("), []byte(") not"+c.drop+"("), 1), 0o666))
		}
		if err == nil {
			l.hash, err = fixture.Hash(l.dir)
		}
		if err != nil {
			t.Fatal(err)
		}
		for part, tests := range map[string]int{"all": 3, "kv": 2} {
			code, out, words := l.run(nil, "-part", part)
			if code != 0 || strings.Count(out, "... Passed --") != tests {
				t.Errorf("%+v without %q: exit code %d\n%s%s", c.mix, c.drop, code, out, words)
			}
		}
	}
}

// The lab allows 33 ms for each of a thousand operations: what they take on a
// student's Raft is to be the Raft's time, in virtual time too.
func TestVirtualTimeHardlyHoldsUpAClient(t *testing.T) {
	t.Parallel()
	l := newLab(t, 2022, put("calls_test.go", `package raft

import (
	"testing"
	"time"

	"6.824/labrpc"
)

type Service struct{}

func (*Service) Get(args int, reply *int) { *reply = args }

func TestManyCalls2B(t *testing.T) {
	net, server := labrpc.MakeNetwork(), labrpc.MakeServer()
	server.AddService(labrpc.MakeService(&Service{}))
	net.AddServer("server", server)
	end := net.MakeEnd("end")
	net.Connect("end", "server")
	net.Enable("end", true)
	start := time.Now()
	for i := 1; i <= 3000; i++ {
		reply := 0
		if !end.Call("Service.Get", i, &reply) || reply != i {
			t.Fatal(i, reply)
		}
	}
	if took := time.Since(start); took > 4*time.Second {
		t.Errorf("took %v", took)
	}
}
`))
	if code, out, words := l.run(nil, "-run", "ManyCalls2B"); code != 0 {
		t.Errorf("exit code %d\n%s%s", code, out, words)
	}
}
