package volume

import (
	"math"
	"syscall"
	"testing"
)

func TestSpaceCountsFragments(t *testing.T) {
	const most = math.MaxInt64 / 4096 * 4096
	for name, c := range map[string]struct {
		stat        syscall.Statfs_t
		free, total int64
	}{
		"virtiofs":         {syscall.Statfs_t{Bsize: 1 << 20, Frsize: 4096, Bavail: 10, Bfree: 20, Blocks: 100}, 10 * 4096, 100 * 4096},
		"no fragment size": {syscall.Statfs_t{Bsize: 512, Bavail: 10, Blocks: 100}, 10 * 512, 100 * 512},
		"unknown counts":   {syscall.Statfs_t{Frsize: 4096, Bavail: math.MaxUint64, Blocks: math.MaxUint64}, most, most},
		"no report":        {},
	} {
		if free, total := space(&c.stat); free != c.free || total != c.total {
			t.Errorf("%s: %d of %d bytes are free, want %d of %d", name, free, total, c.free, c.total)
		}
	}
}
