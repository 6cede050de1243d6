package main

import (
	"bytes"
	"context"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
)

// A tree has the contents of the repository's files, by their relative paths.
type tree map[string][]byte

// readTree reads the repository in the current directory, with uncommitted changes and the built library.
func readTree(ctx context.Context) (tree, error) {
	listed, err := output(ctx, ".", "git", "ls-files", "-z", "--cached", "--others", "--exclude-standard")
	if err != nil {
		return nil, err
	}
	libraries, _ := filepath.Glob("go-shim/internal/core/lib/*.a") // the pattern is valid
	files := tree{}
	for _, file := range append(strings.Split(strings.TrimSuffix(listed, "\x00"), "\x00"), libraries...) {
		data, err := os.ReadFile(file)
		if errors.Is(err, fs.ErrNotExist) {
			continue // deleted, but still in git's index
		}
		if err != nil {
			return nil, err
		}
		files[file] = data
	}
	return files, nil
}

// write makes dir a copy of the tree. It leaves equal files alone, so that Cargo does not rebuild them.
func (t tree) write(dir string) error {
	for file, data := range t {
		path := filepath.Join(dir, file)
		if old, err := os.ReadFile(path); err == nil && bytes.Equal(old, data) {
			continue
		}
		if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
			return err
		}
		if err := os.WriteFile(path, data, 0o755); err != nil { // tests run some of the scripts
			return err
		}
	}
	return fs.WalkDir(os.DirFS(dir), ".", func(file string, entry fs.DirEntry, err error) error {
		if _, isKept := t[file]; err != nil || isKept || entry.IsDir() {
			return err
		}
		return os.Remove(filepath.Join(dir, file))
	})
}
