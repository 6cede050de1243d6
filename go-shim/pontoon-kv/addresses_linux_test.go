package main

import (
	"os"
	"runtime"
	"syscall"
	"testing"

	"pontoon.dev/go-shim/internal/datadir"
)

// Root cannot give files away in a container without capabilities, or on NFS with root_squash.
func TestMoveFileNeedsNoRightToChangeOwners(t *testing.T) {
	dir, err := os.MkdirTemp("", "move")
	if err != nil {
		t.Fatal(err)
	}
	defer os.RemoveAll(dir)
	if err := os.Chmod(dir, 0o777); err != nil {
		t.Fatal(err)
	}
	runtime.LockOSThread()
	syscall.Setfsuid(65534) // this thread accesses files as nobody
	defer syscall.Setfsuid(os.Geteuid())
	o := &options{}
	o.data = datadir.Dir(dir)
	o.opened = o.data.Pin()
	if err := o.writeMoveFile([]string{"1=old:1,old:2"}); err != nil {
		t.Error(err)
	}
}
