package main

import (
	"archive/zip"
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"golang.org/x/mod/semver"
	"golang.org/x/mod/sumdb/dirhash"
)

// packedModule is one version of a module, as the GOPROXY protocol serves it.
type packedModule struct {
	version  string
	stem     string // the path of its files in the proxy, without the extension
	mod, zip []byte
}

// checkUnchanged returns an error for a version that the proxy already has with other contents.
func (m packedModule) checkUnchanged() error {
	stored, err := os.ReadFile(m.stem + ".zip")
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	before, beforeErr := checksum(stored)
	after, afterErr := checksum(m.zip)
	if err := errors.Join(err, beforeErr, afterErr); err != nil {
		return fmt.Errorf("%s.zip: %w", m.stem, err)
	}
	if before != after {
		return fmt.Errorf("%s already exists with other contents, "+
			"and replacing it breaks every go.sum that has it", m.version)
	}
	return nil
}

// checksum returns a module's hash in go.sum, which does not depend on the compression.
func checksum(zipped []byte) (string, error) {
	files, err := zip.NewReader(bytes.NewReader(zipped), int64(len(zipped)))
	if err != nil {
		return "", err
	}
	var names []string
	for _, file := range files.File {
		names = append(names, file.Name)
	}
	return dirhash.Hash1(names, func(name string) (io.ReadCloser, error) { return files.Open(name) })
}

// write adds the version to the proxy, and keeps the other versions.
func (m packedModule) write(created time.Time) error {
	dir := filepath.Dir(m.stem)
	info, err := json.Marshal(map[string]any{"Version": m.version, "Time": created})
	if err := errors.Join(err, os.MkdirAll(dir, 0o777)); err != nil {
		return err
	}
	for extension, data := range (contents{".info": info, ".mod": m.mod, ".zip": m.zip}) {
		if err := replaceFile(m.stem+extension, data); err != nil {
			return err
		}
	}
	list := filepath.Join(dir, "list")
	listed, err := os.ReadFile(list)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	versions := append(slices.DeleteFunc(strings.Fields(string(listed)), m.isOutrankedBy), m.version)
	semver.Sort(versions)
	return replaceFile(list, []byte(strings.Join(slices.Compact(versions), "\n")+"\n"))
}

// isOutrankedBy reports whether go get would take another version for the latest. That version leaves the
// list, and a go.mod can still name it.
func (m packedModule) isOutrankedBy(other string) bool {
	isRelease, isOtherRelease := semver.Prerelease(m.version) == "", semver.Prerelease(other) == ""
	if isRelease != isOtherRelease {
		return isOtherRelease
	}
	return semver.Compare(other, m.version) > 0
}

// replaceFile writes a file so that an interrupted build leaves the old contents.
func replaceFile(path string, data []byte) error {
	if err := os.WriteFile(path+".part", data, 0o666); err != nil {
		return err
	}
	return os.Rename(path+".part", path)
}
