package overlay

import (
	"os"
	"path/filepath"
	"slices"
	"testing"
)

func TestGopathOverlayCanBeWrittenAgain(t *testing.T) {
	o, err := New(lab(t, 2018, false), Options{Shim: filepath.Join(pontoonRoot(t), "go-shim"), Work: t.TempDir()})
	for attempt := 0; attempt < 2 && err == nil; attempt++ {
		err = o.Write()
	}
	if err != nil {
		t.Fatal(err)
	}
}

// Another GOPATH in each run would make go compile the shim each time.
func TestGopathIsTheSameInEveryRunUnlessTheCacheIsUnusable(t *testing.T) {
	tree := lab(t, 2018, false)
	env := func() []string {
		o, err := New(tree, Options{Shim: filepath.Join(pontoonRoot(t), "go-shim"), Work: t.TempDir()})
		if err == nil {
			err = o.Write()
		}
		if err == nil {
			_, err = os.Stat(filepath.Join(o.gopath(), "src", shimModule, "go.mod"))
		}
		if err != nil {
			t.Fatal(err)
		}
		return o.Env()
	}
	t.Setenv("XDG_CACHE_HOME", t.TempDir())
	if first, second := env(), env(); !slices.Equal(first, second) {
		t.Errorf("first run: %q, second run: %q", first, second)
	}
	t.Setenv("XDG_CACHE_HOME", os.DevNull)
	env()
}
