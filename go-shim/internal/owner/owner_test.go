package owner

import (
	"errors"
	"path/filepath"
	"testing"

	"pontoon.dev/go-shim/internal/test/simdisk"
)

func TestFileInNewDirectoriesSurvivesAPowerCut(t *testing.T) {
	root := t.TempDir()
	path := filepath.Join(root, "a/b/c/file")
	_, after := simdisk.PowerCuts(root, func() {
		if err := errors.Join(MkdirAll(filepath.Dir(path)), writeFile(path, []byte("text"))); err != nil {
			t.Fatal(err)
		}
	})
	if len(after) != 1 || after["a/b/c/file"] != "text" {
		t.Errorf("the disk has %v", after)
	}
}
