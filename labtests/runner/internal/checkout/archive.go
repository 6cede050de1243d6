package checkout

import (
	"archive/tar"
	"bytes"
	"compress/gzip"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
)

// archive is the .tar.gz file that is bundled with labrun. It is empty after a plain
// go build.
var archive []byte

// cacheDir is os.UserCacheDir, but follows XDG_CACHE_HOME on macOS too.
func cacheDir() (string, error) {
	if dir := os.Getenv("XDG_CACHE_HOME"); filepath.IsAbs(dir) {
		return dir, nil
	}
	return os.UserCacheDir()
}

// unpacked returns the directory that holds the files of a .tar.gz archive. It is
// in the user's cache, under the archive's hash, and the first call makes it.
func unpacked(archive []byte) (string, error) {
	cache, err := cacheDir()
	if err != nil {
		return "", fmt.Errorf("labrun has no directory for Pontoon's files: %w", err)
	}
	parent := filepath.Join(cache, "labrun")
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
	if err := os.MkdirAll(parent, 0o777); err != nil {
		return err
	}
	temp, err := os.MkdirTemp(parent, "new-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(temp)
	if err := extract(archive, temp); err != nil {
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

func extract(archive []byte, to string) error {
	text, err := gzip.NewReader(bytes.NewReader(archive))
	if err != nil {
		return err
	}
	for files := tar.NewReader(text); ; {
		header, err := files.Next()
		if err == io.EOF {
			return nil
		}
		if err != nil {
			return err
		}
		path := filepath.Join(to, filepath.FromSlash(header.Name))
		if header.Typeflag == tar.TypeDir { // it may be empty
			if err := os.MkdirAll(path, 0o777); err != nil {
				return err
			}
			continue
		}
		data, err := io.ReadAll(files)
		if err := errors.Join(err, os.MkdirAll(filepath.Dir(path), 0o777), os.WriteFile(path, data, 0o666)); err != nil {
			return err
		}
	}
}
