// Package testlab writes lab trees for the tests of package overlay and its subpackages.
package testlab

import (
	"os"
	"strconv"
	"strings"
	"testing"

	"pontoon.dev/labrun/internal/checkout"
	"pontoon.dev/labrun/internal/fixture"
	"pontoon.dev/labrun/internal/labtree"
)

// Root returns the directory of this checkout.
func Root(t *testing.T) string {
	t.Helper()
	root, err := checkout.Find("")
	if err != nil {
		t.Fatal(err)
	}
	return root
}

// Write writes the fixture of a year, with a student's files on request.
func Write(t *testing.T, year int, student bool) *labtree.Tree {
	t.Helper()
	dir := t.TempDir()
	err := fixture.Write(Root(t), year, dir)
	if err == nil && student {
		err = fixture.AddStudent(Root(t), dir)
	}
	if err != nil {
		t.Fatal(err)
	}
	return Find(t, dir)
}

// Find returns the lab tree in a directory.
func Find(t *testing.T, dir string) *labtree.Tree {
	t.Helper()
	tree, err := labtree.Find(dir)
	if err != nil {
		t.Fatal(err)
	}
	return tree
}

// Part is the tree for the first package of a part.
func Part(t *testing.T, tree *labtree.Tree, name string) *labtree.Tree {
	t.Helper()
	found, err := tree.For(name)
	if err != nil {
		t.Fatal(err)
	}
	return found[0]
}

// Put writes a file.
func Put(t *testing.T, file, text string) {
	t.Helper()
	if err := os.WriteFile(file, []byte(text), 0o666); err != nil {
		t.Fatal(err)
	}
}

// Service is a package kvraft that does things with its Raft and with messages.
func Service(t *testing.T, year int, body string) *labtree.Tree {
	t.Helper()
	tree := Write(t, year, false)
	raft := strconv.Quote(strings.TrimPrefix(tree.Import+"/raft", "/"))
	Put(t, tree.Src+"/kvraft/server.go", "package "+map[bool]string{false: "kvraft", true: "raftkv"}[year < 2020]+"\n\nimport "+raft+
		"\n\ntype KVServer struct {\n\trf *raft.Raft\n\tapplyCh chan raft.ApplyMsg\n}\n\nfunc (kv *KVServer) apply() {\n\tfor m := range kv.applyCh {\n\t\t"+body+"\n\t}\n}\n")
	return Part(t, tree, "kv")
}
