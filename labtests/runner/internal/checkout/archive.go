package checkout

import (
	"archive/zip"
	"bytes"
	"crypto/sha256"
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"pontoon.dev/labrun/internal/cli"
)

// archive is the zip file that is bundled with labrun. It is empty after a plain
// go build.
var archive []byte

// unpacked returns the directory that holds the files of a zip archive. It is
// in the user's cache, under the archive's hash, and the first call makes it.
func unpacked(archive []byte) (string, error) {
	parent, err := cli.CacheDir()
	if err != nil {
		return "", fmt.Errorf("labrun has no directory for Pontoon's files: %w", err)
	}
	dir := filepath.Join(parent, fmt.Sprintf("%x", sha256.Sum256(archive))[:16])
	if _, err := os.Stat(dir); errors.Is(err, os.ErrNotExist) {
		if err := unpack(archive, parent, dir); err != nil {
			return "", fmt.Errorf("labrun cannot unpack Pontoon's files: %w; set XDG_CACHE_HOME to a directory that it can write to", err)
		}
	}
	return filepath.EvalSymlinks(dir)
}

// unpack makes dir in one step, so that another process never sees a part of it.
func unpack(archive []byte, parent, dir string) error {
	files, err := zip.NewReader(bytes.NewReader(archive), int64(len(archive)))
	if err != nil {
		return err
	}
	if err := os.MkdirAll(parent, 0o777); err != nil {
		return err
	}
	temp, err := os.MkdirTemp(parent, "new-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(temp)
	if err := os.CopyFS(temp, files); err != nil {
		return err
	}
	if err := os.Rename(temp, dir); err != nil {
		// Another labrun may have been faster.
		if _, missing := os.Stat(dir); missing != nil {
			return err
		}
	}
	return nil
}
