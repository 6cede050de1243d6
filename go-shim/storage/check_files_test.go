package storage

import (
	"errors"
	"path/filepath"
	"testing"
)

// The store's own check passes here, because its files are intact.
func TestUnreadableDirectoryKeepsThePreviousResultOfTheCheck(t *testing.T) {
	disk, err := Open(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	defer disk.Close()
	disk.path = filepath.Join(disk.path, "unreadable")
	for _, previous := range []error{nil, errors.New("the log is missing")} {
		disk.missing = previous
		if got := disk.checkFiles(); got != previous {
			t.Errorf("got %v, want %v", got, previous)
		}
	}
}
