package attach

import (
	"errors"
	"os"
	"path/filepath"
	"testing"

	"pontoon.dev/labrun/internal/fixture"
	"pontoon.dev/labrun/internal/labtree"
)

func TestDetachRestoresEveryPackageOfItsCheckoutAndNoOther(t *testing.T) {
	must := func(errs ...error) {
		t.Helper()
		if err := errors.Join(errs...); err != nil {
			t.Fatal(err)
		}
	}
	lab := t.TempDir()
	must(fixture.Write("../../../../..", 2023, lab))
	tree, err := labtree.Open(lab)
	must(err)
	must(os.Symlink(t.TempDir(), filepath.Join(tree.Src, "linked")), os.MkdirAll(filepath.Join(tree.Src, "old/labrpc"), 0o777))

	const text = "package raft\n"
	isOurs := map[string]bool{"raft": true, "raft1": true, "raft/v2": true, "renamed": true, "linked": true, "old/raft": false}
	for name := range isOurs {
		dir := filepath.Join(tree.Src, name)
		must(os.MkdirAll(dir, 0o777),
			os.WriteFile(filepath.Join(dir, "raft.go"), disable([]byte(text)), 0o666),
			os.WriteFile(filepath.Join(dir, labtree.AttachedRaft), stamp("//", []byte(text)), 0o666))
	}
	must(os.Symlink("old/raft", filepath.Join(tree.Src, "reference")))

	// A copy that cannot be restored must not keep the lab attached.
	backup := filepath.Join(tree.Src, "raft.bak")
	must(os.Mkdir(backup, 0o777),
		os.WriteFile(filepath.Join(backup, "raft.go"), disable([]byte(text)), 0o666),
		os.Symlink("loop.go", filepath.Join(backup, "loop.go")))

	_, err = detach(tree) // as attach does first, which leaves another Raft attached
	_, missing := os.Stat(filepath.Join(tree.Src, "renamed", labtree.AttachedRaft))
	must(err, missing)
	_, err = detachAll(tree)
	must(err)
	for name, want := range isOurs {
		own, _ := os.ReadFile(filepath.Join(tree.Src, name, "raft.go"))
		_, err := os.Stat(filepath.Join(tree.Src, name, labtree.AttachedRaft))
		if isEnabled, isRemoved := string(own) == text, err != nil; isEnabled != want || isRemoved != want {
			t.Errorf("%s: enabled %v, removed %v, want %v", name, isEnabled, isRemoved, want)
		}
	}
}
