package virtual

import (
	"errors"
	"path/filepath"
	"strings"
	"testing"

	"pontoon.dev/labrun/internal/gotool"
)

func TestRacePatchAppliesOrExplains(t *testing.T) {
	const (
		fixed    = "gp.racectx = gp.m.p.ptr().timers.raceCtx\n"
		affected = "if bubble == nil {\n\ttsLocal = &gp.m.p.ptr().timers\n}\nif bubble == nil {\n\t" + fixed + "} else {\n\tgp.racectx = bubble.timers.raceCtx\n}\n"
	)
	for name, c := range map[string]struct {
		dir, text, err string
		files          int
	}{
		"affected":           {"go", affected, "", 1},
		"fixed":              {"go", fixed, "", 0},
		"rewritten":          {"go", strings.ReplaceAll(affected, "tsLocal", "local"), "does not match", 0},
		"downloaded":         {"toolchain@v0.0.1-go1.25.0.linux-amd64", affected, "module cache", 0},
		"downloaded and new": {"toolchain@v0.0.1-go1.27.0.linux-amd64", fixed, "", 0},
	} {
		root := filepath.Join(t.TempDir(), c.dir)
		writeFile(t, filepath.Join(root, "src", "runtime", "time.go"), c.text)
		patch, err := RacePatch(root)
		if len(patch) != c.files || (err == nil) != (c.err == "") || err != nil && !strings.Contains(err.Error(), c.err) {
			t.Errorf("%s: got %q, %v", name, patch, err)
		}
	}
	if _, err := RacePatch(t.TempDir()); err == nil {
		t.Error("no error for a Go without sources")
	}
	if _, err := RacePatch(gotool.Root("go")); err != nil && !errors.Is(err, errModuleCache) {
		t.Errorf("the Go in use: %v", err)
	}
}
