//go:build cgo && !pontoon_external && !pontoon_none

package lab

import (
	"testing"
	"testing/fstest"
	"time"
)

func TestChangedRustSourceIsFound(t *testing.T) {
	built := time.Unix(1e9, 0)
	now := built.Add(time.Hour)
	for _, c := range []struct {
		file       string
		afterBuild time.Duration
		isChanged  bool
	}{
		{"rust/core/src/raft/leader/commit.rs", time.Second, true},
		{"Cargo.lock", time.Second, true},
		{"rust/core/src/lib.rs", 0, false},
		{"rust/core/src/lib.rs", 2 * time.Hour, false},
		{"rust/core/src/.lib.rs.swp", time.Second, false},
		{"rust/sim/src/lib.rs", time.Second, false},
	} {
		checkout := fstest.MapFS{c.file: {ModTime: built.Add(c.afterBuild)}}
		if got := changedSource(checkout, now); got != "" {
			t.Errorf("%+v: got %q without a library", c, got)
		}
		checkout[linkedLibrary] = &fstest.MapFile{ModTime: built}
		if got := changedSource(checkout, now); (got == c.file) != c.isChanged {
			t.Errorf("%+v: got %q", c, got)
		}
	}
}
