package testcmd

import (
	"os"
	"path/filepath"
	"testing"

	"pontoon.dev/labrun/internal/checkout"
	"pontoon.dev/labrun/internal/fixture"
	"pontoon.dev/labrun/internal/labtree"
	"pontoon.dev/labrun/internal/overlay/replace"
)

func TestAttachedCheckoutIsAnnouncedByPackage(t *testing.T) {
	dir := t.TempDir()
	root, err := checkout.Find("")
	if err != nil {
		t.Fatal(err)
	}
	if err := fixture.Write(root, 2024, dir); err != nil {
		t.Fatal(err)
	}
	for pkg, name := range map[string]string{"raft": labtree.AttachedRaft, "shardctrler": labtree.AttachedNotice} {
		if err := os.WriteFile(filepath.Join(dir, "src", pkg, name), []byte("package "+pkg), 0o666); err != nil {
			t.Fatal(err)
		}
	}
	tree, err := labtree.Find(dir)
	if err != nil {
		t.Fatal(err)
	}
	raft, err := replace.FindRaft(replace.Own, tree)
	if err != nil {
		t.Fatal(err)
	}
	for pkg, want := range map[string]string{
		"mr": "the checkout's own MapReduce", "kvsrv": "your kvsrv", "kvraft": "your kvraft on Pontoon (attached)",
		"raft": "Pontoon (attached)", "shardctrler": "Pontoon (attached)",
	} {
		trees, err := tree.For(pkg)
		if err != nil {
			t.Fatal(err)
		}
		if got := whoseCode(trees[0], raft, nil); got != want {
			t.Errorf("%s: got %q, want %q", pkg, got, want)
		}
	}
}
