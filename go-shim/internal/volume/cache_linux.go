//go:build amd64 || arm64 || loong64 || ppc64le || riscv64

package volume

import (
	"os"
	"syscall"
)

func (system) Evict(file *os.File) {
	const dontNeed = 4 // POSIX_FADV_DONTNEED
	if conn, err := file.SyscallConn(); err == nil {
		_ = conn.Control(func(fd uintptr) { syscall.Syscall6(syscall.SYS_FADVISE64, fd, 0, 0, dontNeed, 0, 0) })
	}
}
