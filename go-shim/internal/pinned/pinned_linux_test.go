package pinned

import (
	"errors"
	"os"
	"path/filepath"
	"strconv"
	"syscall"
	"testing"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func pin(t *testing.T) Dir {
	root, err := filepath.EvalSymlinks(t.TempDir())
	must(t, err)
	path := filepath.Join(root, "data")
	must(t, os.Mkdir(path, 0o700))
	dir, err := Pin(path)
	must(t, err)
	t.Cleanup(dir.Close)
	return dir
}

// renumber does what a union file system can do: the path and each open descriptor of a directory get a new inode number.
func renumber(t *testing.T, path string) {
	must(t, os.Mkdir(path+".new", 0o700))
	next, err := os.Open(path + ".new")
	must(t, err)
	defer next.Close()
	open, err := os.ReadDir("/proc/self/fd")
	must(t, err)
	for _, entry := range open {
		if name, _ := os.Readlink("/proc/self/fd/" + entry.Name()); name == path {
			descriptor, _ := strconv.Atoi(entry.Name())
			must(t, syscall.Dup3(int(next.Fd()), descriptor, syscall.O_CLOEXEC))
		}
	}
	must(t, syscall.Rename(path+".new", path))
}

func TestDirectoryWithANewInodeNumberIsTheSame(t *testing.T) {
	dir := pin(t)
	renumber(t, dir.Path)
	must(t, dir.Check())
}

// ext4 gives the new directory the inode number of the deleted one, unless that is still open.
func TestDirectoryThatWasDeletedAndMadeAgainIsAnother(t *testing.T) {
	dir := pin(t)
	must(t, errors.Join(os.Remove(dir.Path), os.Mkdir(dir.Path, 0o700)))
	if err := dir.Check(); !errors.Is(err, ErrReplaced) {
		t.Errorf("got %v", err)
	}
}

func TestPinDoesNotWaitForTheWriterOfAPipe(t *testing.T) {
	path := filepath.Join(t.TempDir(), "pipe")
	must(t, syscall.Mkfifo(path, 0o600))
	dir, _ := Pin(path)
	defer dir.Close()
	if _, err := dir.OpenFile(filepath.Join(path, "file"), os.O_CREATE); !errors.Is(err, syscall.ENOTDIR) {
		t.Errorf("got %v", err)
	}
}
