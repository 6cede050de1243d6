package main

import (
	"archive/tar"
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"golang.org/x/mod/modfile"
	"golang.org/x/mod/module"
	"golang.org/x/mod/zip"

	"pontoon.dev/labrun/internal/rustlib"
)

// published are the directories of the modules in a release.
var published = []string{"go-shim", "go-shim/metrics", "go-shim/pontoon-kv"}

func publishModules(o options) error {
	for _, dir := range published {
		files, err := moduleFiles(o, dir)
		if err == nil {
			err = publish(o, files)
		}
		if err != nil {
			return fmt.Errorf("%s: %w", dir, err)
		}
	}
	return nil
}

// moduleFiles returns a module's files without its tests, with the licence and,
// for go-shim, the library of each platform.
func moduleFiles(o options, dir string) (contents, error) {
	files := contents{}
	if err := errors.Join(files.add(os.DirFS(filepath.Join(o.root, dir)), "."), files.add(os.DirFS(o.root), "LICENSE")); err != nil {
		return nil, err
	}
	maps.DeleteFunc(files, func(name string, _ []byte) bool {
		return strings.HasSuffix(name, "_test.go") || strings.Contains("/"+name, "/testdata/")
	})
	if dir != "go-shim" {
		return files, nil
	}
	for _, platform := range o.platforms {
		library, err := os.ReadFile(filepath.Join(o.libraries, platform, "libpontoon.a"))
		if err != nil {
			return nil, err
		}
		goos, goarch, _ := strings.Cut(platform, "-")
		files[rustlib.ShimPath(goos, goarch)] = library
	}
	return files, nil
}

// publish writes a module as the GOPROXY protocol serves it.
func publish(o options, files contents) error {
	mod, err := releasedGoMod(files["go.mod"], o.version)
	if err != nil {
		return err
	}
	files["go.mod"] = mod
	var list []zip.File
	for _, name := range slices.Sorted(maps.Keys(files)) {
		list = append(list, zipFile{name, files[name]})
	}
	// Create leaves out nested modules, and rejects what the go command would.
	var zipped bytes.Buffer
	path := modfile.ModulePath(mod)
	if err := zip.Create(&zipped, module.Version{Path: path, Version: o.version}, list); err != nil {
		return err
	}
	info, infoErr := json.Marshal(map[string]any{"Version": o.version, "Time": time.Now().UTC().Truncate(time.Second)})
	version, versionErr := module.EscapeVersion(o.version)
	dir := filepath.Join(o.out, filepath.FromSlash(path), "@v")
	if err := errors.Join(infoErr, versionErr, os.MkdirAll(dir, 0o777)); err != nil {
		return err
	}
	for name, data := range (contents{
		"list": []byte(o.version + "\n"), version + ".info": info, version + ".mod": mod, version + ".zip": zipped.Bytes(),
	}) {
		if err := os.WriteFile(filepath.Join(dir, name), data, 0o666); err != nil {
			return err
		}
	}
	return nil
}

// releasedGoMod makes a go.mod require Pontoon's other modules at version, without
// replace directives, which go install rejects.
func releasedGoMod(text []byte, version string) ([]byte, error) {
	mod, err := modfile.Parse("go.mod", text, nil)
	if err != nil {
		return nil, err
	}
	for _, replace := range mod.Replace {
		old := replace.Old
		if !strings.HasPrefix(old.Path, "pontoon.dev/") {
			return nil, fmt.Errorf("go.mod replaces %s, which a release cannot do", old.Path)
		}
		if err := errors.Join(mod.DropReplace(old.Path, old.Version), mod.AddRequire(old.Path, version)); err != nil {
			return nil, err
		}
	}
	mod.Cleanup()
	return mod.Format()
}

// zipFile is a regular file in memory.
type zipFile struct {
	name string
	data []byte
}

func (f zipFile) Path() string                 { return f.name }
func (f zipFile) Open() (io.ReadCloser, error) { return io.NopCloser(bytes.NewReader(f.data)), nil }

func (f zipFile) Lstat() (fs.FileInfo, error) {
	return (&tar.Header{Name: f.name, Mode: 0o644, Size: int64(len(f.data))}).FileInfo(), nil
}
