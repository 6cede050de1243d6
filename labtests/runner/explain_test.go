package main

import (
	"bufio"
	"encoding/json"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"pontoon.dev/go-shim/trace"
	"pontoon.dev/labrun/internal/fixture"
)

func TestExplainNamesTheRule(t *testing.T) {
	dir := t.TempDir()
	file := fixture.Record(t, filepath.Join(dir, "1.trace"), 0, fixture.TwoLeaders)
	fixture.Record(t, filepath.Join(dir, "2.trace"), 0, fixture.TwoLeaders[:1]) // of a process that ran no test
	for _, args := range [][]string{{file}, {dir}, {"-around", "1s", file}, {"-server", "0", file}} {
		code, out, words := result(t, command(t, nil, append([]string{"explain"}, args...)...))
		for _, want := range []string{
			"TestTwoLeaders2A failed at 0.0000 s: term 3 has 2 (>1) leaders.\n",
			"Cause: Two servers were leader in the same term (election-safety), at 0.0000 s.\n",
			"==>", "GetState: leader of term 3", "See §5.2, Figure 3",
		} {
			if !strings.Contains(out, want) {
				t.Errorf("explain %v does not say %q", args, want)
			}
		}
		if code != 0 || words != "" {
			t.Errorf("explain %v: exit code %d, %s", args, code, words)
		}
		t.Log("\n" + out)
	}
}

func TestExplainPrintsEvents(t *testing.T) {
	file := fixture.Record(t, filepath.Join(t.TempDir(), "1.trace"), 0, append([]trace.Event{
		{Kind: trace.Send, Server: 0, Peer: 1, Message: &trace.Message{ID: 7, Type: trace.RequestVote, Known: true, Term: 2}},
	}, fixture.TwoLeaders...))
	code, out, words := result(t, command(t, nil, "explain", "-events", file))
	if code != 0 || words != "" {
		t.Fatalf("exit code %d, %s", code, words)
	}
	lines := 0
	for scan := bufio.NewScanner(strings.NewReader(out)); scan.Scan(); lines++ {
		var line struct {
			Kind    string
			Message *struct{ Type string }
		}
		if err := json.Unmarshal(scan.Bytes(), &line); err != nil || line.Kind == "" || (line.Message != nil) != (lines == 0) {
			t.Errorf("%s: %v", scan.Text(), err)
		}
	}
	if lines != len(fixture.TwoLeaders)+1 {
		t.Errorf("%d lines", lines)
	}
}

func TestExplainWritesAPage(t *testing.T) {
	dir := t.TempDir()
	file := fixture.Record(t, filepath.Join(dir, "1.trace"), 0, fixture.TwoLeaders)
	page := filepath.Join(dir, "page.html")
	code, out, words := result(t, command(t, nil, "explain", "-html", page, file))
	text, err := os.ReadFile(page)
	if code != 0 || words != "" || !strings.Contains(out, "election-safety") || err != nil || !strings.Contains(strings.ToLower(string(text)), "<!doctype html>") {
		t.Errorf("exit code %d, %s%s; %d bytes, %v", code, out, words, len(text), err)
	}
	code, _, words = result(t, command(t, nil, "explain", "-html", filepath.Join(dir, "no", "page.html"), file))
	if code != 2 || !strings.Contains(words, "-html: ") {
		t.Errorf("exit code %d, %s", code, words)
	}
}

func TestExplainWithoutAFinding(t *testing.T) {
	dir := t.TempDir()
	for _, test := range []struct {
		file, want string
	}{
		{fixture.Record(t, filepath.Join(dir, "fine.trace"), 0, fixture.TwoLeaders[:5]), "The trace shows no violation of Raft's rules in"},
		{fixture.Record(t, filepath.Join(dir, "empty.trace"), 0, nil), "The trace is empty: nothing was recorded."},
		{fixture.Record(t, filepath.Join(dir, "full.trace"), 100, fixture.TwoLeaders), "The recording reached its size limit"},
	} {
		code, out, words := result(t, command(t, nil, "explain", test.file))
		if code != 0 || words != "" || !strings.Contains(out, test.want) {
			t.Errorf("%s: exit code %d, %s%s", test.file, code, out, words)
		}
		code, _, words = result(t, command(t, nil, "explain", "-around", "1s", test.file))
		if code != 0 || !strings.Contains(words, "no effect without a finding") {
			t.Errorf("-around %s: exit code %d, %s", test.file, code, words)
		}
	}
}

func TestExplainRefuses(t *testing.T) {
	dir := t.TempDir()
	two := t.TempDir()
	fixture.Record(t, filepath.Join(two, "1.trace"), 0, fixture.TwoLeaders)
	file := fixture.Record(t, filepath.Join(two, "2.trace"), 0, fixture.TwoLeaders)
	text := filepath.Join(dir, "notes.txt")
	if err := os.WriteFile(text, []byte("this is no trace, but some text of a student"), 0o666); err != nil {
		t.Fatal(err)
	}
	for _, test := range []struct {
		args []string
		want string
	}{
		{nil, "no trace given"},
		{[]string{file, "-html"}, "flags come before the trace"},
		{[]string{filepath.Join(dir, "nothing")}, "there is no trace at"},
		{[]string{dir}, "no .trace file in this directory"},
		{[]string{two}, "holds the traces of 2 tests"},
		{[]string{text}, "notes.txt"},
		{[]string{"-around", "-1s", file}, "must not be negative"},
		{[]string{"-server", "-2", file}, "numbered from 0"},
		{[]string{"-colour", file}, "labrun explain -h lists the flags"},
	} {
		code, out, words := result(t, command(t, nil, append([]string{"explain"}, test.args...)...))
		if code != 2 || out != "" || !strings.Contains(words, test.want) {
			t.Errorf("explain %v: exit code %d, %s%s", test.args, code, out, words)
		}
	}
}

func TestExplainReadsTheLogNextToTheTrace(t *testing.T) {
	dir := t.TempDir()
	file := fixture.Record(t, filepath.Join(dir, "TestBasic-001.trace"), 0, []trace.Event{
		{Kind: trace.Send, Server: trace.None, Peer: 0, Message: &trace.Message{ID: 1, Method: "KVServer.Get", Text: "Key:k"}},
		{Kind: trace.Failure, Server: trace.None, Peer: trace.None, Text: "panic: runtime error: index out of range"},
	})
	const want = "(*Clerk).Get (kvraft/client.go:9)"
	if code, out, words := result(t, command(t, nil, "explain", file)); code != 0 || strings.Contains(out, want) {
		t.Errorf("without a log: exit code %d, %s%s", code, out, words)
	}
	const log = "panic: runtime error: index out of range [3] with length 3\n\ngoroutine 7 [running]:\n" +
		"6.5840/kvraft.(*Clerk).Get(0x1)\n\t/lab/src/kvraft/client.go:9 +0x26\n"
	if err := os.WriteFile(filepath.Join(dir, "TestBasic-001.log"), []byte(log), 0o666); err != nil {
		t.Fatal(err)
	}
	if code, out, words := result(t, command(t, nil, "explain", file)); code != 0 || !strings.Contains(out, want) {
		t.Errorf("with a log: exit code %d, %s%s", code, out, words)
	}
}
