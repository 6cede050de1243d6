package rustlib

import (
	"errors"
	"os"
	"path/filepath"
	"testing"
	"time"
)

func TestAStaleLibraryIsNotReady(t *testing.T) {
	root := t.TempDir()
	release, source := filepath.Join(root, "target", "release"), filepath.Join(root, "lib.rs")
	for age, want := range map[time.Duration]bool{-time.Hour: true, time.Hour: false} {
		if err := errors.Join(os.MkdirAll(release, 0o777), os.WriteFile(source, nil, 0o666),
			os.WriteFile(filepath.Join(release, "libpontoon.a"), nil, 0o666),
			os.WriteFile(filepath.Join(release, "libpontoon.d"), []byte("libpontoon.a: "+source+"\n"), 0o666),
			os.Chtimes(source, time.Time{}, time.Now().Add(age))); err != nil {
			t.Fatal(err)
		}
		if Ready(root) != want {
			t.Errorf("with a source that is %v newer, Ready is %v", age, !want)
		}
	}
}
