package main

import (
	"archive/tar"
	"bytes"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"log"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"golang.org/x/mod/modfile"
	"golang.org/x/mod/module"
	"golang.org/x/mod/zip"

	"pontoon.dev/labrun/internal/rustlib"
)

// published are the directories of the modules in a release.
var published = []string{"go-shim", "go-shim/metrics", "go-shim/pontoon-kv"}

// publishModules adds a version to the proxy. It writes nothing unless every module can be packed.
// Only a version that the user has named can exist with other contents, and is then replaced.
func publishModules(o options) error {
	var modules []packedModule
	for _, dir := range published {
		packed, err := pack(o, dir)
		if err != nil {
			return fmt.Errorf("%s: %w", dir, err)
		}
		if err := packed.checkUnchanged(); err != nil {
			log.Printf("Warning: %s: %v. Give each build its own VERSION, or none.", dir, err)
		}
		modules = append(modules, packed)
	}
	created := sourceTime(o.root)
	for _, packed := range modules {
		if err := packed.write(created); err != nil {
			return err
		}
	}
	return nil
}

// rootImports is a file for go-shim's root package, which has no code of its own. Without it, go get
// pontoon.dev/go-shim would leave the module's dependency out of go.sum, and the next build would fail.
const rootImports = `package shim

// This import makes go get of the module's path also fetch the module's dependencies.
import _ "pontoon.dev/go-shim/internal/textfile"
`

// moduleFiles returns a module's files without its tests, with the licence and,
// for go-shim, the library of each platform.
func moduleFiles(o options, dir string) (contents, error) {
	files := contents{}
	if err := errors.Join(files.add(os.DirFS(filepath.Join(o.root, dir)), "."), files.add(os.DirFS(o.root), "LICENSE")); err != nil {
		return nil, err
	}
	maps.DeleteFunc(files, func(name string, _ []byte) bool {
		return strings.HasSuffix(name, "_test.go") || strings.Contains("/"+name, "/testdata/") || strings.HasPrefix(name, "internal/test/")
	})
	for _, name := range ignoredFiles(o.root, dir) {
		delete(files, name)
	}
	if dir != "go-shim" {
		return files, nil
	}
	files["dependencies.go"] = []byte(rootImports)
	// These describe the checkout's own build of the library. Outside a clone, git does not list them as ignored.
	delete(files, "internal/core/lib/hash.go")
	delete(files, "internal/core/lib/pontoon_musl.h")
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

// pack returns the released form of the module in dir.
func pack(o options, dir string) (packedModule, error) {
	files, err := moduleFiles(o, dir)
	if err != nil {
		return packedModule{}, err
	}
	mod, err := releasedGoMod(files["go.mod"], o.version)
	if err != nil {
		return packedModule{}, err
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
		return packedModule{}, err
	}
	escaped, err := module.EscapeVersion(o.version)
	stem := filepath.Join(o.out, filepath.FromSlash(path), "@v", escaped)
	return packedModule{version: o.version, stem: stem, mod: mod, zip: zipped.Bytes()}, err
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
