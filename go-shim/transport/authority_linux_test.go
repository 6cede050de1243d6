package transport

import (
	"os"
	"runtime"
	"syscall"
	"testing"
)

func TestAuthorityIsCreatedInADirectoryThatCannotBeListed(t *testing.T) {
	dir := must(os.MkdirTemp("", "authority"))
	defer os.RemoveAll(dir)
	if err := os.Chmod(dir, 0o333); err != nil {
		t.Fatal(err)
	}
	defer os.Chmod(dir, 0o700)
	// Root ignores modes, so this thread accesses files as nobody.
	runtime.LockOSThread()
	syscall.Setfsuid(65534)
	defer syscall.Setfsuid(os.Geteuid())
	if _, err := OpenAuthority(dir, "test"); err != nil {
		t.Error(err)
	}
}
