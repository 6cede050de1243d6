package owner

import (
	"errors"
	"os"
	"path/filepath"
	"runtime"
	"syscall"
	"testing"
	"unsafe"
)

// dropChown takes CAP_CHOWN away from the calling goroutine. Its thread exits with it.
func dropChown(t *testing.T) {
	runtime.LockOSThread()
	header := struct{ version, pid uint32 }{version: 0x20080522}
	var sets [2]struct{ effective, permitted, inheritable uint32 }
	call := func(number uintptr) {
		if _, _, errno := syscall.RawSyscall(number, uintptr(unsafe.Pointer(&header)), uintptr(unsafe.Pointer(&sets)), 0); errno != 0 {
			t.Fatal(errno)
		}
	}
	call(syscall.SYS_CAPGET)
	sets[0].effective &^= 1
	call(syscall.SYS_CAPSET)
}

func TestRootWithoutChownCreatesFilesButReplacesNone(t *testing.T) {
	dir := t.TempDir()
	key := filepath.Join(dir, "key")
	if err := os.WriteFile(key, []byte("old"), 0o600); err != nil {
		t.Fatal(err)
	}
	if errors.Join(os.Chown(key, 4321, 4321), os.Chown(dir, 4321, 4321)) != nil {
		t.Skip("only root can write files for another user")
	}
	dropChown(t)

	nested := filepath.Join(dir, "a", "b")
	err := errors.Join(MkdirAll(nested), writeFile(filepath.Join(dir, "new"), nil), Inherit(filepath.Dir(nested)))
	if err != nil {
		t.Errorf("new files: %v", err)
	}
	err = writeFile(key, []byte("new"))
	if content, _ := os.ReadFile(key); !errors.Is(err, syscall.EPERM) || string(content) != "old" {
		t.Errorf("the owner's file has %q after the error %v", content, err)
	}
}
