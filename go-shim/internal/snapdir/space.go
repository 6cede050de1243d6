package snapdir

import (
	"fmt"
	"math"
	"syscall"

	"pontoon.dev/go-shim/internal/volume"
)

// space returns the free bytes, and how many of them are reserved for the log. A file system that
// does not report its space counts as endless.
func (d *Dir) space() (free, reserve uint64) {
	available, total, err := volume.Of(d.Path).Space(d.Path)
	if err != nil || total <= 0 {
		return math.MaxUint64, 0
	}
	return uint64(max(available, 0)), min(uint64(total)/10, d.reserveMax)
}

// IsShort reports whether the disk has less free space than is reserved for the log.
func (d *Dir) IsShort() bool {
	free, reserve := d.space()
	return free < reserve
}

// checkRoom returns an error that matches syscall.ENOSPC if a file may not grow by more bytes to
// size. A file that is smaller than the reserve needs to leave only its own size free: on a tight
// disk, a small snapshot is what makes room for the log.
func (d *Dir) checkRoom(more, size uint64) error {
	free, reserve := d.space()
	if reserve = min(reserve, size); free < reserve || free-reserve < more {
		return fmt.Errorf("%w: %s has %d bytes free, of which %d are reserved for the log, and the snapshot needs at least %d more: enlarge the volume",
			syscall.ENOSPC, d.Path, free, reserve, more)
	}
	return nil
}

// makeRoom is checkRoom, after Reclaim if that is needed.
func (d *Dir) makeRoom(more, size uint64) error {
	if d.checkRoom(more, size) == nil {
		return nil
	}
	d.Reclaim()
	return d.checkRoom(more, size)
}
