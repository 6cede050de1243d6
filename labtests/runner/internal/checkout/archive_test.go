package checkout

import (
	"archive/zip"
	"bytes"
	"encoding/binary"
	"errors"
	"hash/crc32"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"testing/fstest"

	"pontoon.dev/labrun/internal/cli"
)

// archiveOf makes a zip file of some files with one text.
func archiveOf(t *testing.T, text string, names ...string) []byte {
	t.Helper()
	var packed bytes.Buffer
	files := fstest.MapFS{"empty": {Mode: fs.ModeDir}}
	for _, name := range names {
		files[name] = &fstest.MapFile{Data: []byte(text)}
	}
	writer := zip.NewWriter(&packed)
	if err := errors.Join(writer.AddFS(files), writer.Close()); err != nil {
		t.Fatal(err)
	}
	return packed.Bytes()
}

// Whoever is told the directory finds all files there, also when many begin at once.
func TestArchiveIsUnpackedOnce(t *testing.T) {
	cache := t.TempDir()
	t.Setenv("XDG_CACHE_HOME", cache)
	t.Setenv("HOME", cache) // for other systems than Linux
	names := []string{"go-shim/go.mod", "labtests/src/go.mod", "a/b/c/last.go"}
	packed := archiveOf(t, "text", names...)
	var all sync.WaitGroup
	for range 20 {
		all.Go(func() {
			dir, err := unpacked(packed)
			for _, name := range names {
				if text, e := os.ReadFile(filepath.Join(dir, name)); err != nil || e != nil || string(text) != "text" {
					t.Errorf("%s: %q, %v, %v", name, text, err, e)
				}
			}
			if _, err := os.Stat(filepath.Join(dir, "empty")); err != nil {
				t.Error(err)
			}
			if root, err := Find(dir); err != nil || root != dir {
				t.Errorf("%s is not taken as -root: %v", dir, err)
			}
		})
	}
	all.Wait()
	other, err := unpacked(archiveOf(t, "new", names...))
	left, e := os.ReadDir(filepath.Dir(other))
	if err != nil || e != nil || len(left) != 2 {
		t.Errorf("two archives left %v (%v, %v)", left, err, e)
	}
}

// An archive that cannot be unpacked whole leaves nothing.
func TestDamagedArchive(t *testing.T) {
	cache := t.TempDir()
	t.Setenv("XDG_CACHE_HOME", cache)
	t.Setenv("HOME", cache)
	packed := archiveOf(t, "text", "go-shim/go.mod")
	truncated, corrupt := packed[:len(packed)-20], bytes.Clone(packed)
	checksum := binary.LittleEndian.AppendUint32(nil, crc32.ChecksumIEEE([]byte("text")))
	corrupt[bytes.Index(corrupt, checksum)]++
	for _, archive := range [][]byte{truncated, corrupt, corrupt} {
		if dir, err := unpacked(archive); err == nil {
			t.Errorf("%s was made of a corrupt archive", dir)
		}
	}
}

func TestOlderCheckoutIsRejectedIfNamedAndIgnoredIfFound(t *testing.T) {
	t.Setenv("XDG_CACHE_HOME", t.TempDir())
	t.Setenv("PONTOON_ROOT", "")
	current, err := Find("")
	if err != nil {
		t.Fatal(err)
	}
	checkoutOf := func(packed []byte) string {
		dir, err := unpacked(packed)
		if err != nil {
			t.Fatal(err)
		}
		return dir
	}
	modules := []string{"go-shim/go.mod", "labtests/src/go.mod"}
	defer func(old []byte) { archive = old }(archive)
	archive = archiveOf(t, "text", modules...)
	bundled, otherBundle := checkoutOf(archive), checkoutOf(archiveOf(t, "another labrun's", modules...))
	release := func(number string) string {
		manifest := "[workspace.package]\nversion = \"" + number + "\"\nrust-version = \"1.80\"\n"
		return checkoutOf(archiveOf(t, manifest, append(modules, "Cargo.toml")...))
	}
	for root, isOlder := range map[string]bool{
		current: false, bundled: false, release(cli.Release): false, release("0.100.0"): false,
		release("0.1.15"): true, release("0.1.0"): true, otherBundle: true,
	} {
		checkNamed := func(given string) {
			got, err := Files(given)
			if isOlder && (err == nil || !strings.Contains(err.Error(), "run its own target/labrun")) {
				t.Errorf("%s is not rejected: %s, %v", root, got, err)
			}
			if !isOlder && (err != nil || got != root) {
				t.Errorf("%s: got %s, %v", root, got, err)
			}
		}
		checkNamed(root)
		t.Setenv("PONTOON_ROOT", root)
		checkNamed("")

		t.Setenv("PONTOON_ROOT", "")
		t.Chdir(filepath.Join(root, "labtests", "src"))
		want, wantIgnored := root, ""
		if isOlder {
			want, wantIgnored = bundled, root
		}
		if got, ignored, err := choose(""); err != nil || got != want || ignored != wantIgnored {
			t.Errorf("below %s: got %s, %q, %v, want %s", root, got, ignored, err, want)
		}
	}
}
