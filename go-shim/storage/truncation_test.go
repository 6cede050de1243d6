package storage_test

import (
	"errors"
	"os"
	"path/filepath"
	"testing"

	"pontoon.dev/go-shim/internal/core"
	"pontoon.dev/go-shim/internal/storageinfo"
	"pontoon.dev/go-shim/raft"
	"pontoon.dev/go-shim/storage"
)

func TestCheckFilesTellsEveryGroupWhetherTheLogWasTruncated(t *testing.T) {
	for _, isTruncated := range []bool{true, false} {
		log := filepath.Join(t.TempDir(), "it was truncated and has 1 of its 2 bytes") // a path does not count as the cause
		disk, err := storage.Open(log)
		if err != nil {
			t.Fatal(err)
		}
		defer disk.Close()
		if err := disk.Group(1).Save(&raft.Change{Term: 1}); err != nil {
			t.Fatal(err)
		}
		if isTruncated {
			err = os.Truncate(filepath.Join(log, "log-1"), 100)
		} else {
			err = os.Remove(filepath.Join(log, "log-1"))
		}
		if err != nil {
			t.Fatal(err)
		}
		status := map[bool]error{true: core.ErrTruncated, false: core.ErrStorage}[isTruncated]
		for _, group := range []uint64{1, 2} {
			err := disk.Group(group).CheckFiles()
			if !errors.Is(err, status) || errors.Is(err, storageinfo.ErrTruncated) != isTruncated {
				t.Errorf("truncated %t, group %d: %v", isTruncated, group, err)
			}
		}
	}
}
