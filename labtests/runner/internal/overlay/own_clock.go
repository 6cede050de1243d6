package overlay

import (
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"strings"

	"pontoon.dev/labrun/internal/checkout"
)

// useOwnClock replaces package clock of an older Pontoon checkout with the copy that is bundled with
// labrun. The older one lacks functions that the edits call, and its model of time gives other verdicts.
func (o *Overlay) useOwnClock() error {
	root := filepath.Dir(o.Shim)
	own, err := checkout.WithScenarios(root)
	if err != nil || own == root {
		return err
	}
	files, err := clockFiles(own, root)
	maps.Copy(files, o.Patched)
	o.Patched = files
	return err
}

// clockFiles returns the Go files of package clock and its subpackages in one checkout, under the paths
// that they have in another.
func clockFiles(from, to string) (map[string]string, error) {
	files := map[string]string{}
	err := fs.WalkDir(os.DirFS(from), "go-shim/lab/clock", func(name string, _ fs.DirEntry, err error) error {
		if err != nil || !strings.HasSuffix(name, ".go") {
			return err
		}
		text, err := os.ReadFile(filepath.Join(from, name))
		files[filepath.Join(to, name)] = string(text)
		return err
	})
	return files, err
}
