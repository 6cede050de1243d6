package volume

import (
	"cmp"
	"syscall"
)

// blockBytes returns the unit of the block counts. Linux's Bsize is only the best size for a transfer.
func blockBytes(stat *syscall.Statfs_t) uint64 {
	return cmp.Or(uint64(stat.Frsize), uint64(stat.Bsize))
}
