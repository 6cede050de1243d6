package storage_test

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"pontoon.dev/go-shim/raft"
	"pontoon.dev/go-shim/storage"
)

// No check runs while the files are missing.
func TestCheckFilesTellsACopyFromTheOriginal(t *testing.T) {
	for _, returns := range []string{"original", "copy"} {
		root := t.TempDir()
		log := filepath.Join(root, "log")
		disk, err := storage.Open(log)
		if err != nil {
			t.Fatal(err)
		}
		defer disk.Close()
		err = errors.Join(
			disk.Group(1).Save(&raft.Change{Term: 1}),
			os.CopyFS(filepath.Join(root, "copy"), os.DirFS(log)),
			os.Rename(log, filepath.Join(root, "original")),
			os.Rename(filepath.Join(root, returns), log))
		if err != nil {
			t.Fatal(err)
		}
		err = disk.Group(1).CheckFiles()
		if (err == nil) != (returns == "original") {
			t.Errorf("with the %s in place: %v", returns, err)
		} else if err != nil && !strings.Contains(err.Error(), "replaced by a copy") {
			t.Errorf("the error does not name the cause: %v", err)
		}
	}
}

// A file in its place makes the directory unreadable, as a lack of file descriptors does.
func TestLogStaysMissingWhileItsDirectoryCannotBeRead(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		log := filepath.Join(t.TempDir(), "log")
		disk, err := storage.Open(log)
		if err != nil {
			t.Fatal(err)
		}
		defer disk.Close()
		if err := os.RemoveAll(log); err != nil || disk.Group(1).CheckFiles() == nil {
			t.Fatalf("the deletion was not noticed (%v)", err)
		}
		if err := os.WriteFile(log, nil, 0o600); err != nil {
			t.Fatal(err)
		}
		time.Sleep(time.Second) // the result of the last check expires
		if disk.Group(1).CheckFiles() == nil {
			t.Error("the deleted log counts as present again")
		}
	})
}
