package gopatch

import (
	"encoding/json"
	"errors"
	"fmt"
	"go/parser"
	"go/token"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"pontoon.dev/labrun/internal/gotool"
)

func TestPatchFitsTheGoInUse(t *testing.T) {
	files, err := Seeds(gotool.Root("go"))
	if err != nil {
		t.Fatal(err)
	}
	for path, text := range files {
		if _, err := parser.ParseFile(token.NewFileSet(), path, text, 0); err != nil {
			t.Error(err)
		}
		if old, err := os.ReadFile(path); err == nil && strings.Count(string(old), "\n") != strings.Count(text, "\n") {
			t.Errorf("the patch moves lines of %s", path)
		}
	}
}

// The build has the same patch and compiler flags as labrun's, so they share the compiled standard library.
func TestCachedCallersMatchUnwinding(t *testing.T) {
	if testing.Short() {
		t.Skip("it compiles the standard library: make test-release runs it")
	}
	work := t.TempDir()
	root, err := Root(gotool.Root("go"), work)
	if err != nil {
		t.Fatal(err)
	}
	files, err := Seeds(root)
	replace := map[string]string{}
	for path, text := range files {
		replace[path] = filepath.Join(work, fmt.Sprint(len(replace), ".go"))
		err = errors.Join(err, os.WriteFile(replace[path], []byte(text), 0o666))
	}
	overlay := filepath.Join(work, "overlay.json")
	text, _ := json.Marshal(map[string]any{"Replace": replace}) // strings always encode
	if err = errors.Join(err, os.WriteFile(overlay, text, 0o666)); err != nil {
		t.Fatal(err)
	}
	const program = "testdata/callers_test.go"
	if _, err := os.Stat(program); err != nil { // this also makes go test's cache depend on the file
		t.Fatal(err)
	}
	cmd := exec.Command("go", "test", "-vet=off", "-overlay", overlay, "-ldflags=-checklinkname=0",
		"-exec", "env PONTOON_SEED=1 GOMAXPROCS=1", "-v", program)
	cmd.Env = gotool.Environ("GOTOOLCHAIN=local", "GOROOT="+root)
	if output, err := cmd.CombinedOutput(); err != nil || !strings.Contains(string(output), "--- PASS: TestCallers") {
		t.Errorf("%v\n%s", err, output)
	}
}

func TestOtherRuntimeIsRejected(t *testing.T) {
	root := t.TempDir()
	if _, err := Seeds(root); err == nil || !strings.Contains(err.Error(), "cannot read Go's sources") {
		t.Errorf("without sources: %v", err)
	}
	dir := filepath.Join(root, "src", "runtime")
	if err := os.MkdirAll(dir, 0o777); err != nil {
		t.Fatal(err)
	}
	file := filepath.Join(dir, "proc.go")
	for _, text := range []string{"", "\tgcenable()\n\tgcenable()\n"} {
		if err := os.WriteFile(file, []byte(text), 0o666); err != nil {
			t.Fatal(err)
		}
		if files, err := Seeds(root); files != nil || err == nil || !strings.Contains(err.Error(), "does not fit this Go: "+file) {
			t.Errorf("with %q: %v", text, err)
		}
	}
}

func TestDownloadedToolchainIsLinked(t *testing.T) {
	cache, downloaded := t.TempDir(), filepath.Join(t.TempDir(), "toolchain@v0.0.1-go1.27.0.linux-amd64")
	if root, err := Root("/usr/lib/go", cache); root != "/usr/lib/go" || err != nil {
		t.Errorf("an installed Go: %s, %v", root, err)
	}
	for range 2 {
		root, err := Root(downloaded, cache)
		if target, _ := os.Readlink(root); err != nil || filepath.Dir(root) != cache || target != downloaded {
			t.Errorf("%s links to %s (%v)", root, target, err)
		}
	}
}
