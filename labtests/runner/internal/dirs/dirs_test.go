package dirs

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"testing"
)

func TestDirectoryIsNotAPattern(t *testing.T) {
	top := t.TempDir()
	names := []string{"a", "[a]", "*", "?", `\a`, "["}
	for _, name := range names {
		dir := filepath.Join(top, name, "sub")
		if err := errors.Join(os.MkdirAll(dir, 0o777), os.WriteFile(filepath.Join(dir, "x.go"), nil, 0o666)); err != nil {
			t.Fatal(err)
		}
	}
	for _, name := range names {
		dir := filepath.Join(top, name)
		if got := Matching(dir, "*/*.go"); !slices.Equal(got, []string{filepath.Join(dir, "sub", "x.go")}) {
			t.Errorf("%s: %q", name, got)
		}
	}
	if got := Matching(filepath.Join(top, "missing"), "*"); len(got) > 0 {
		t.Errorf("a missing directory has %q", got)
	}
}
