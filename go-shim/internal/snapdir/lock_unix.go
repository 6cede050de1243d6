//go:build linux || darwin

package snapdir

import (
	"os"
	"syscall"
)

// lock takes an open folder for this process alone, until it is closed; false if somebody has it.
// Some network file systems cannot tell.
func lock(folder *os.File) bool {
	return syscall.Flock(int(folder.Fd()), syscall.LOCK_EX|syscall.LOCK_NB) != syscall.EWOULDBLOCK
}

// unlock gives it back at once, also if a process that is being started has inherited it.
func unlock(folder *os.File) { syscall.Flock(int(folder.Fd()), syscall.LOCK_UN) }
