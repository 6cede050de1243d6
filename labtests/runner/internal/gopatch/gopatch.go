// Package gopatch holds the changes that labrun makes to Go's runtime and standard library for
// seeded runs. They reach the compiler through an overlay, so the Go installation is never written to.
package gopatch

import (
	"crypto/sha256"
	_ "embed"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
)

//go:embed replay.go.txt
var scheduler string

// Files maps paths below a GOROOT to the texts that replace them.
type Files map[string]string

// Seeds returns the patch for seeded runs. An error means that it does not fit the Go at goRoot.
func Seeds(goRoot string) (Files, error) {
	files := Files{filepath.Join(goRoot, "src", "runtime", "pontoon_replay.go"): scheduler}
	if err := files.apply(goRoot, seedEdits); err != nil {
		return nil, err
	}
	return files, nil
}

func (f Files) apply(goRoot string, edits []edit) error {
	for _, e := range edits {
		path := filepath.Join(goRoot, "src", filepath.FromSlash(e.file))
		if _, read := f[path]; !read {
			text, err := os.ReadFile(path)
			if err != nil {
				return fmt.Errorf("labrun cannot read Go's sources to patch them: %w", err)
			}
			f[path] = string(text)
		}
		if n := strings.Count(f[path], e.old); n != 1 {
			return fmt.Errorf("labrun's patch does not fit this Go: %s has %q %d times instead of once", path, strings.TrimSpace(e.old), n)
		}
		f[path] = strings.Replace(f[path], e.old, e.new, 1)
	}
	return nil
}

// Root returns the GOROOT to build with. That is goRoot, unless go downloaded the toolchain:
// go accepts no overlay for paths in the module cache, so Root returns a symbolic link in dir.
func Root(goRoot, dir string) (string, error) {
	if !strings.HasPrefix(filepath.Base(goRoot), "toolchain@") {
		return goRoot, nil
	}
	sum := sha256.Sum256([]byte(goRoot))
	link := filepath.Join(dir, fmt.Sprintf("goroot-%x", sum[:6]))
	err := os.MkdirAll(dir, 0o777)
	if err == nil {
		err = os.Symlink(goRoot, link)
	}
	if target, _ := os.Readlink(link); errors.Is(err, fs.ErrExist) && target == goRoot {
		err = nil
	}
	if err != nil {
		return "", fmt.Errorf("labrun cannot link to the Go toolchain in the module cache: %w", err)
	}
	return link, nil
}
