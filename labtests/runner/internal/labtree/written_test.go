package labtree_test

import (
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
