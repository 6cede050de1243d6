package overlay

import (
	"path/filepath"
	"strings"
	"testing"

	"pontoon.dev/labrun/internal/checkout"
)

func TestOwnClockReplacesTheFilesOfAnOlderCheckout(t *testing.T) {
	own, err := checkout.Find("")
	if err != nil {
		t.Fatal(err)
	}
	older := t.TempDir()
	files, err := clockFiles(own, older)
	if err != nil {
		t.Fatal(err)
	}
	for name, want := range map[string]string{"stamps.go": "func Stamp(", "process/socket.go": "package process"} {
		if !strings.Contains(files[filepath.Join(older, "go-shim/lab/clock", name)], want) {
			t.Errorf("%s has no %q", name, want)
		}
	}
}
