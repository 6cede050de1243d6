package gotool

import (
	"strings"
	"testing"
)

func TestJoinFlags(t *testing.T) {
	for word, want := range map[string]string{
		"/a,[b]*": "/a,[b]*", `/a'"b`: `/a'"b`, "/a b": "'/a b'", "/a 'b": `"/a 'b"`, `/a "b`: `'/a "b'`, "'a": `"'a"`, `/a '"b`: "",
	} {
		if got, err := JoinFlags(word); got != want || (err != nil) != (want == "") {
			t.Errorf("%s: got %s, %v", word, got, err)
		}
	}
}

func TestJoinDirsRejectsTheSeparator(t *testing.T) {
	if got, err := JoinDirs("GOPATH", "/a b", "/c,d"); err != nil || got != "/a b:/c,d" {
		t.Errorf("got %s, %v", got, err)
	}
	if _, err := PathWith("/12:30"); err == nil || !strings.Contains(err.Error(), "PATH cannot name /12:30") {
		t.Errorf("got %v", err)
	}
}

func TestReason(t *testing.T) {
	const stack = "goroutine 1 [running]:\nruntime/debug.Stack()\n\truntime/debug/stack.go:26 +0x5e\nmain.main()\n\tcmd/go/main.go:222 +0x9c\n"
	const ofGo = "goroutine 1 [running]:\ncmd/go/internal/load.dirAndRoot({0x1, 0x2})\n\tcmd/go/internal/load/pkg.go:1194 +0x465\n"
	for output, want := range map[string]string{
		ofGo + "unexpected directory layout:\n\timport path: _/a b\n\troot: /g/src\n\tdir: /a b/labrpc\n": "a relative import names /a b/labrpc, which",
		"panic: no module\n\n" + ofGo + "\n" + stack:                                                      "the go command crashed: panic: no module",
		ofGo: "the go command crashed",
		"package x: invalid package directory \"/a\\nb\"\n":                    "go rejects a character in a path",
		"panic: boom\n\ngoroutine 7 [running]:\nraft.f()\n\t/raft.go:1 +0x1\n": "",
		"raft.go:7:2: undefined: x\n":                                          "",
	} {
		got := Reason(output)
		if !strings.HasPrefix(got, want) || (got == "") != (want == "") || strings.Contains(got, "\n") {
			t.Errorf("%q: got %q", output, got)
		}
	}
}

func TestAbsoluteKeepsSpaces(t *testing.T) {
	if got := Absolute("../my raft/raft.go:1:2: see a.go: x", "/lab/src"); got != "/lab/my raft/raft.go:1:2: see a.go: x" {
		t.Error(got)
	}
}
