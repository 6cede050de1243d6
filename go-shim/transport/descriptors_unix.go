//go:build unix

package transport

import (
	"math"
	"syscall"
)

// descriptorsMax returns how many files the process may have open.
func descriptorsMax() uint64 {
	var limit syscall.Rlimit
	if syscall.Getrlimit(syscall.RLIMIT_NOFILE, &limit) != nil {
		return math.MaxUint64
	}
	return uint64(limit.Cur)
}
