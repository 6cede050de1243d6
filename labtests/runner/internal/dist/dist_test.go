package main

import (
	"archive/zip"
	"bytes"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"golang.org/x/mod/modfile"

	"pontoon.dev/labrun/internal/checkout"
)

// fakeLibraries returns options for this checkout. Each library contains its own name.
func fakeLibraries(t *testing.T, names ...string) options {
	t.Helper()
	root, err := checkout.Find("")
	if err != nil {
		t.Fatal(err)
	}
	o := options{root: root, libraries: t.TempDir(), out: t.TempDir(), version: "v0.2.0-RC1"}
	for _, name := range names {
		file := filepath.Join(o.libraries, name)
		if err := os.MkdirAll(filepath.Dir(file), 0o777); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(file, []byte(name), 0o666); err != nil {
			t.Fatal(err)
		}
	}
	return o
}

func TestModuleZipsAreSelfContained(t *testing.T) {
	o := fakeLibraries(t, "linux-arm64/libpontoon.a", "darwin-arm64/libpontoon.a", "linux-amd64/libpontoon.a")
	o.platforms = []string{"linux-arm64", "darwin-arm64"}
	if err := publishModules(o); err != nil {
		t.Fatal(err)
	}
	for _, dir := range published {
		zipped, err := zip.OpenReader(filepath.Join(o.out, "pontoon.dev", dir, "@v", "v0.2.0-!r!c1.zip"))
		if err != nil {
			t.Fatal(err)
		}
		defer zipped.Close()
		prefix := "pontoon.dev/" + dir + "@" + o.version + "/"
		read := func(name string) string {
			data, err := fs.ReadFile(zipped, prefix+name)
			if err != nil {
				t.Error(err)
			}
			return string(data)
		}
		if !strings.Contains(read("LICENSE"), "Permission is hereby granted") {
			t.Errorf("%s has no licence", dir)
		}
		mod, err := modfile.Parse("go.mod", []byte(read("go.mod")), nil)
		if err != nil || len(mod.Replace) > 0 {
			t.Fatalf("%s: %v\n%s", dir, err, read("go.mod"))
		}
		for _, require := range mod.Require {
			if strings.HasPrefix(require.Mod.Path, "pontoon.dev/") != (require.Mod.Version == o.version) {
				t.Errorf("%s requires %v", dir, require.Mod)
			}
		}
		if dir != "go-shim" {
			continue
		}
		if !strings.Contains(read("internal/core/pontoon.h"), "pontoon_make") {
			t.Error("the header is missing")
		}
		var libraries []string
		for _, file := range zipped.File {
			name := strings.TrimPrefix(file.Name, prefix)
			if strings.HasPrefix(name, "internal/test/") {
				t.Errorf("the module has %s", name)
			}
			if strings.HasSuffix(name, ".a") {
				libraries = append(libraries, name+"="+read(name))
			}
			if strings.HasSuffix(name, "_test.go") || strings.HasPrefix(name, "metrics/") {
				t.Errorf("go-shim contains %s", name)
			}
		}
		if want := []string{
			"internal/core/lib/libpontoon_darwin_arm64.a=darwin-arm64/libpontoon.a",
			"internal/core/lib/libpontoon_linux_arm64.a=linux-arm64/libpontoon.a",
		}; !slices.Equal(libraries, want) {
			t.Errorf("got the libraries %q", libraries)
		}
	}
}

func TestReleaseRejectsMissingLibraryAndForeignReplace(t *testing.T) {
	o := fakeLibraries(t)
	o.platforms = []string{"darwin-arm64"}
	if err := publishModules(o); err == nil || !strings.Contains(err.Error(), "darwin-arm64/libpontoon.a") {
		t.Errorf("without a library: %v", err)
	}
	if _, err := releasedGoMod([]byte("module m\nreplace example.com/x => ../x\n"), o.version); err == nil || !strings.Contains(err.Error(), "example.com/x") {
		t.Errorf("with a replaced dependency: %v", err)
	}
}

func TestArchiveHasOnlyItsPlatformsLibraries(t *testing.T) {
	o := fakeLibraries(t, "darwin-arm64/libpontoon.a", "darwin-arm64/libpontoon.dylib", "linux-amd64/libpontoon.a")
	for platform, want := range map[string][]string{
		"darwin-arm64": {"libpontoon/darwin-arm64/", "libpontoon/darwin-arm64/libpontoon.a", "libpontoon/darwin-arm64/libpontoon.dylib"},
		"linux-arm64":  {"libpontoon/linux-arm64/"},
	} {
		o.platforms = []string{platform}
		packed, err := archive(o)
		if err != nil {
			t.Fatal(err)
		}
		files, err := zip.NewReader(bytes.NewReader(packed), int64(len(packed)))
		if err != nil {
			t.Fatal(err)
		}
		var names, libraries []string
		for _, header := range files.File {
			if header.Modified.Year() > 1980 { // zip's dates begin then
				t.Fatalf("%s has the time %v", header.Name, header.Modified)
			}
			names = append(names, header.Name)
			if strings.HasPrefix(header.Name, "libpontoon/") || strings.HasSuffix(header.Name, ".a") {
				libraries = append(libraries, header.Name)
			}
		}
		if !slices.Equal(libraries, want) {
			t.Errorf("%s: got the libraries %q", platform, libraries)
		}
		for _, name := range []string{"LICENSE", "go-shim/internal/core/pontoon.h", "labtests/src/go.mod"} {
			if !slices.Contains(names, name) {
				t.Errorf("%s: %s is missing", platform, name)
			}
		}
	}
}
