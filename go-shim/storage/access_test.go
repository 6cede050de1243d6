package storage_test

import (
	"context"
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"sync"
	"syscall"
	"testing"

	"pontoon.dev/go-shim/raft"
	"pontoon.dev/go-shim/storage"
)

// A child process shares the lock of its parent between fork and exec.
func TestDiskReopensWhileProcessesStart(t *testing.T) {
	ctx, cancel := context.WithCancel(context.Background())
	var starter sync.WaitGroup
	defer starter.Wait()
	defer cancel()
	starter.Go(func() {
		for ctx.Err() == nil {
			_ = exec.Command("true").Run()
		}
	})
	dir := t.TempDir()
	for range 200 {
		if err := open(t, dir).Close(); err != nil {
			t.Fatal(err)
		}
	}
}

func TestReadingNeedsNoWriteAccess(t *testing.T) {
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	dir, err := os.MkdirTemp("", "read-only") // other users cannot enter t.TempDir
	must(err)
	defer os.RemoveAll(dir)
	disk := open(t, dir)
	must(errors.Join(disk.Group(1).Save(&raft.Change{Term: 3}), disk.Close()))
	files, _ := filepath.Glob(filepath.Join(dir, "*"))
	for _, file := range files {
		must(os.Chmod(file, 0o444))
	}
	must(os.Chmod(dir, 0o555))
	defer os.Chmod(dir, 0o700)
	if os.Geteuid() == 0 { // root ignores modes; no test runs in parallel with this one
		must(syscall.Seteuid(65534))
		defer syscall.Seteuid(0)
	}
	must(second(storage.Check(dir)))
	disk, err = storage.OpenReadOnly(dir)
	must(err)
	defer disk.Close()
	if stored, err := disk.Group(1).Load(); err != nil || stored.Term != 3 {
		t.Errorf("Load returns %+v, %v", stored, err)
	}
}
