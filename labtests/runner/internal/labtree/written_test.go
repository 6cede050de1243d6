package labtree_test

import (
	"os"
	"path/filepath"
	"testing"

	"pontoon.dev/labrun/internal/labtree"
)

func TestRaftIsWrittenOnceItSendsAnRPC(t *testing.T) {
	const skeleton = "func (rf *Raft) sendRequestVote() bool { return rf.peers[0].Call() }\n"
	for text, want := range map[string]bool{
		skeleton: false,
		skeleton + "func (rf *Raft) campaign() { rf.sendRequestVote() }":         true,
		"func (rf *Raft) send(method string) bool { return rf.peers[0].Call() }": true,
	} {
		tree := &labtree.Tree{Dir: t.TempDir()}
		writeFiles(t, tree.Dir, map[string]string{"raft.go": "package raft\n" + text})
		if tree.Written() != want {
			t.Errorf("want %v for %s", want, text)
		}
	}
}

func TestServiceLooksLikeASkeletonOnlyWithoutAnySignOfASolution(t *testing.T) {
	for addition, want := range map[string]bool{
		"":                             true,
		`import _ "6.5840/labgob"`:     true,
		`import _ "6.5840/replicated"`: false,
		"func f() { kv.rf.Start(1) }":  false,
	} {
		src := filepath.Join(t.TempDir(), "src")
		if err := os.CopyFS(src, os.DirFS("../../../src")); err != nil {
			t.Fatal(err)
		}
		writeFiles(t, src, map[string]string{"kvraft/more.go": "package kvraft\n" + addition, "replicated/log.go": "package replicated"})
		tree, err := labtree.Find(filepath.Join(src, "raft"))
		if err != nil {
			t.Fatal(err)
		}
		service, err := tree.For("kvraft")
		if err != nil {
			t.Fatal(err)
		}
		if service[0].LooksLikeServiceSkeleton() != want || tree.LooksLikeServiceSkeleton() {
			t.Errorf("want %v with %q", want, addition)
		}
	}
}
