package simdisk

import (
	"errors"
	"io"
	"os"
	"path/filepath"
	"syscall"
	"testing"
)

func create(t *testing.T, capacity int64) (d *Disk, file, dir *os.File) {
	dir, err := os.Open(t.TempDir())
	if err == nil {
		file, err = os.Create(filepath.Join(dir.Name(), "file"))
	}
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { file.Close(); dir.Close() })
	return New(dir.Name(), capacity), file, dir
}

func TestFilesAndChargesShareTheCapacity(t *testing.T) {
	d, file, _ := create(t, 100)
	if err := d.Charge(30); err != nil {
		t.Fatal(err)
	}
	if count, err := d.Write(file, make([]byte, 80)); count != 70 || !errors.Is(err, syscall.ENOSPC) {
		t.Errorf("Write returns %d, %v", count, err)
	}
	if err := d.Charge(31); !errors.Is(err, syscall.ENOSPC) {
		t.Errorf("on a full disk, Charge returns %v", err)
	}
	os.Remove(file.Name())
	if err := d.Charge(90); err != nil {
		t.Errorf("after the file is removed, Charge returns %v", err)
	}
	if free, total, _ := d.Space(""); free != 10 || total != 100 {
		t.Errorf("%d of %d bytes are free", free, total)
	}
}

func TestFailedSyncLosesDataUntilItIsWrittenAgain(t *testing.T) {
	d, file, dir := create(t, 100)
	d.Write(file, []byte("data"))
	d.FailSync(2)
	if first, second, third := d.Sync(dir), d.Sync(file), d.Sync(file); first != nil || !errors.Is(second, syscall.EIO) || third != nil {
		t.Fatalf("the syncs return %v, %v and %v", first, second, third)
	}
	if d.IsDurable("file") {
		t.Error("a second sync has made the file durable")
	}
	file.Seek(0, io.SeekStart)
	d.Write(file, []byte("data"))
	if d.Sync(file); !d.IsDurable("file") {
		t.Error("the file is not durable after it was written again")
	}
	if os.Rename(file.Name(), file.Name()+"2"); d.IsDurable("file2") {
		t.Error("a new name is durable without a sync of the directory")
	}
}
