package snapdir

import (
	"context"
	"errors"
	"io"
	"os"
	"path/filepath"
	"runtime"
	"syscall"
	"testing"

	"pontoon.dev/go-shim/internal/pinned"
)

func TestEmptyVolumeThatIsMountedOverTheDirectoryStaysEmpty(t *testing.T) {
	runtime.LockOSThread() // the thread gets mounts of its own, and ends with the test
	if err := syscall.Unshare(syscall.CLONE_NEWNS); err != nil {
		t.Skip("a mount needs root:", err)
	}
	if err := syscall.Mount("", "/", "", syscall.MS_REC|syscall.MS_PRIVATE, ""); err != nil {
		t.Skip("the root directory is not a mount point:", err)
	}
	for _, covered := range []string{".", ".."} {
		volume := t.TempDir()
		dir, err := Open(filepath.Join(t.TempDir(), "snapshots"), func() bool { return true }, 0)
		if err != nil {
			t.Fatal(err)
		}
		defer dir.Close()
		write := func() error {
			_, err := dir.Write(context.Background(), 1, func(io.Writer) error { return nil })
			return err
		}
		if err := syscall.Mount(volume, dir.Join(covered), "", syscall.MS_BIND, ""); err != nil {
			t.Fatal(err)
		}
		err = write()
		entries, _ := os.ReadDir(volume)
		if isRejected := errors.Is(err, pinned.ErrReplaced) || errors.Is(err, os.ErrNotExist); !isRejected || len(entries) > 0 {
			t.Errorf("with a mount on %q, Write returns %v and leaves %v", covered, err, entries)
		}
		if err := errors.Join(syscall.Unmount(dir.Join(covered), 0), write()); err != nil {
			t.Errorf("after the mount on %q: %v", covered, err)
		}
	}
}
