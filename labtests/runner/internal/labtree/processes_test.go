package labtree_test

import (
	"slices"
	"testing"

	"pontoon.dev/labrun/internal/labtree"
)

// In part 5D, students change the harness to keep the configuration in kvraft.
func TestDaemonsIncludeProgramsThatAChangedHarnessStarts(t *testing.T) {
	dir := writeYear(t, 2026)
	check := func(want ...string) {
		t.Helper()
		tree, err := labtree.Find(dir)
		if err != nil {
			t.Fatal(err)
		}
		shards, err := tree.For("shardkv")
		if err != nil {
			t.Fatal(err)
		}
		if got := shards[0].Daemons(); !slices.Equal(got, want) {
			t.Errorf("got %q, want %q", got, want)
		}
	}
	check("shardgrp1d", "kvsrv1d")
	writeFiles(t, dir, map[string]string{"src/shardkv1/store.go": "package shardkv\n\nconst storeProgram = \"kvraft1d\"\n"})
	check("shardgrp1d", "kvsrv1d", "kvraft1d")
}
