package mirror

import (
	"os"
	"path/filepath"
	"testing"

	"pontoon.dev/labrun/internal/labtree"
)

func TestCopyReachesWhatTheTreeImportsFromOutside(t *testing.T) {
	for name, c := range map[string]struct{ modDir, goMod, work string }{
		"module above src": {modDir: ".", goMod: "module lab"},
		"replaced module":  {modDir: "labs/src", goMod: "module lab\nreplace logger => ../../logger"},
		"workspace":        {modDir: "labs/src", goMod: "module lab", work: "go 1.21\nuse ./src\nuse ../logger"},
	} {
		top := t.TempDir()
		src := filepath.Join(top, "labs", "src")
		tree := &labtree.Tree{Src: src, Raft: src + "/raft", Dir: src + "/raft", ModDir: filepath.Join(top, c.modDir)}
		write(t, tree.ModDir+"/go.mod", c.goMod)
		write(t, tree.Raft+"/raft.go", "package raft")
		write(t, top+"/logger/logger.go", "package logger")
		if c.work != "" {
			tree.WorkFile = top + "/labs/go.work"
			write(t, tree.WorkFile, c.work)
		}
		m, err := WithNeighbors(tree, t.TempDir())
		if err != nil {
			t.Fatal(err)
		}
		for _, file := range []string{m.ModDir + "/go.mod", m.Raft + "/raft.go", m.Src + "/../../logger/logger.go"} {
			if _, err := os.Stat(file); err != nil {
				t.Errorf("%s: %v", name, err)
			}
		}
		write(t, m.Dir+"/probe_test.go", "package raft")
		if _, err := os.Stat(tree.Dir + "/probe_test.go"); err == nil {
			t.Errorf("%s: the checkout was written to", name)
		}
	}
}

func TestCopyOfALinkedRaftIsADirectoryOfItsOwn(t *testing.T) {
	top := t.TempDir()
	tree := &labtree.Tree{Src: top + "/src", Raft: top + "/raft", Dir: top + "/raft", ModDir: top}
	write(t, tree.Raft+"/raft.go", "package raft")
	write(t, tree.Src+"/labrpc/labrpc.go", "package labrpc")
	if err := os.Symlink("../raft", tree.Src+"/raft"); err != nil {
		t.Fatal(err)
	}
	m, err := WithNeighbors(tree, t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	write(t, m.Dir+"/probe_test.go", "package raft")
	_, missing := os.Stat(m.Src + "/raft/raft.go")
	if _, err := os.Stat(tree.Dir + "/probe_test.go"); err == nil || missing != nil {
		t.Errorf("the checkout was written to, or the copy lacks raft.go (%v)", missing)
	}
}
