//go:build linux || darwin

package volume

import (
	"math"
	"syscall"
)

func (system) Space(dir string) (free, total int64, err error) {
	var stat syscall.Statfs_t
	if err := syscall.Statfs(dir, &stat); err != nil {
		return 0, 0, err
	}
	free, total = space(&stat)
	return free, total, nil
}

// space converts the block counts. Some network and FUSE file systems report the largest number as a
// count that they do not know, so the results are capped.
func space(stat *syscall.Statfs_t) (free, total int64) {
	unit := blockBytes(stat)
	most := math.MaxInt64 / max(unit, 1)
	return int64(min(stat.Bavail, most) * unit), int64(min(stat.Blocks, most) * unit)
}
