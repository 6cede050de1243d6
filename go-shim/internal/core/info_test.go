//go:build cgo && !pontoon_none

package core

import (
	"regexp"
	"testing"
)

func TestReleaseIsAVersion(t *testing.T) {
	if !regexp.MustCompile(`^\d+\.\d+\.\d+`).MatchString(Release()) {
		t.Fatalf("Release() = %q", Release())
	}
}

func TestOwnerNamesTheServerOfAStoredIdentity(t *testing.T) {
	const id = 1<<40 + 7
	node, err := Make(Config{ID: id, Voters: []uint64{id}, Service: true, StorageID: 5}, &Stored{}, 0)
	if err != nil {
		t.Fatal(err)
	}
	defer node.Free()
	step, _ := node.Tick(0)
	if _, err := node.Tick(step.DeadlineMS); err != nil {
		t.Fatal(err)
	}
	work, err := node.Work(step.DeadlineMS)
	if err != nil {
		t.Fatal(err)
	}
	data := work.Persist.Entries[0].Data
	if got, ok := Owner(data); !ok || got != id {
		t.Fatalf("Owner = %d, %t", got, ok)
	}
	for length := range data {
		if got, ok := Owner(data[:length]); ok {
			t.Errorf("the first %d bytes belong to server %d", length, got)
		}
	}
}
