package main

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"pontoon.dev/go-shim/trace"
)

// withTextbook replaces the Raft of a checkout by the textbook Raft, with the
// replacements applied to every file of the package.
func withTextbook(replacements ...string) func(dir string) error {
	return func(dir string) error {
		dir = filepath.Join(dir, "src", "raft")
		textbook, _ := filepath.Glob("internal/textbook/_raft/*.go")
		harness := []string{filepath.Join(dir, "config.go")}
		for _, path := range append(harness, textbook...) {
			text, err := os.ReadFile(path)
			if err == nil && filepath.Base(path) != "api_tester1.go" {
				err = os.WriteFile(filepath.Join(dir, filepath.Base(path)), []byte(strings.NewReplacer(replacements...).Replace(string(text))), 0o666)
			}
			if err != nil {
				return err
			}
		}
		return nil
	}
}

// The Raft has a renamed constructor and calls its own Start. Its RPC for votes has a
// name that only -fields can explain; the other names can be inferred.
func TestRaftWithItsOwnNamesIsRead(t *testing.T) {
	t.Parallel()
	l := newLab(t, 2024, withTextbook(
		"Make(", "NewPeer(",
		"RequestVoteArgs", "Ballot", "Raft.RequestVote", "Raft.Canvass", "Raft) RequestVote(", "Raft) Canvass(",
		"Candidate", "Who", "LastLogIndex", "Reach", "LastLogTerm", "Age",
		"PrevLogIndex", "Anchor", "PrevLogTerm", "AnchorAge", "LeaderCommit", "Settled",
		"	rf.role = candidate\n", "	rf.role = candidate\n	rf.mu.Unlock()\n	rf.Start(\"inner\")\n	rf.mu.Lock()\n",
	))
	_, out, words := l.run(nil, "-virtual", "-impl", "own")
	if want := "Raft.Canvass could not be read"; !strings.Contains(out, want) || strings.Contains(out, "AppendEntries could not") {
		t.Errorf("want only the notice %q in\n%s%s", want, out, words)
	}

	dir := t.TempDir()
	code, out, words := l.run(nil, "-virtual", "-impl", "own", "-trace", dir, "-fields", "RequestVote=Canvass")
	traces := keptTraces(t, dir)
	if code != 0 || strings.Contains(out+words, "checked") || len(missingKinds(t, traces, trace.Make, trace.Propose, trace.Receive)) > 0 {
		t.Fatalf("exit code %d\n%s%s", code, out, words)
	}
	noFindings(t, traces)
	for name, recorded := range traces {
		if slices.ContainsFunc(recorded.Events, func(e trace.Event) bool { return e.Kind == trace.Propose && e.Text == "inner" }) {
			t.Errorf("%s records the Raft's own call of Start", name)
		}
	}

	for want, args := range map[string][]string{
		"package raft has no field or method Elect": {"-fields", "RequestVote=Elect"},
		"the name on the left must be":              {"-fields", "Anchor=PrevLogIndex"},
		"this run records no trace":                 {"-fields", "Term=Age", "-trace", "off"},
	} {
		if code, _, words := l.run(nil, append(args, "-impl", "own")...); code != 2 || !strings.Contains(words, want) {
			t.Errorf("%v: exit code %d, no %q in %s", args, code, want, words)
		}
	}
}
