//go:build !linux

package reserve

// releasePages does nothing, because package syscall has Madvise only on Linux.
func releasePages([]byte) {}
