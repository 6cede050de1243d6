package testcmd

import (
	"os"
	"path/filepath"
	"slices"
	"testing"

	"pontoon.dev/labrun/internal/checkout"
	"pontoon.dev/labrun/internal/fixture"
	"pontoon.dev/labrun/internal/labtree"
)

func TestOnlyATypedPackageSelectsTestsWithoutAPart(t *testing.T) {
	dir := t.TempDir()
	root, err := checkout.Find("")
	if err != nil {
		t.Fatal(err)
	}
	if err := fixture.Write(root, 2023, dir); err != nil {
		t.Fatal(err)
	}
	const mine = "package kvraft\nimport \"testing\"\nfunc TestMine(t *testing.T) {}"
	if err := os.WriteFile(filepath.Join(dir, "src", "kvraft", "mine_test.go"), []byte(mine), 0o666); err != nil {
		t.Fatal(err)
	}
	tree, err := labtree.Find(dir)
	if err != nil {
		t.Fatal(err)
	}
	for _, o := range []options{{part: "kvraft"}, {part: "kv"}, {keep: "kvraft"}, {stands: filepath.Join(tree.Src, "kvraft")}} {
		runs := o.part == "kvraft"
		trees, err := o.packages(tree)
		if err != nil {
			t.Fatal(err)
		}
		sel, err := o.selectTests(trees[0])
		if err != nil || slices.Contains(sel.Names, "TestMine") != runs || slices.Contains(sel.LeftOut, "TestMine") == runs {
			t.Errorf("%+v: got %+v, %v", o, sel, err)
		}
	}
	kv, _ := tree.For("kvraft")
	flags := PartsOnly(kv[0])
	if len(flags) != 2 {
		t.Fatalf("the flags for labrun all and labrun years are %q", flags)
	}
	got, err := kv[0].Select("kvraft", flags[1])
	if want, _ := kv[0].Select("", ""); err != nil || !slices.Equal(got.Names, want.Names) {
		t.Errorf("%q selects %q, want %q (%v)", flags, got.Names, want.Names, err)
	}
}
