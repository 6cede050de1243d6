package main

import (
	"fmt"
	"path/filepath"

	"pontoon.dev/go-shim/raft"
	"pontoon.dev/go-shim/storage"
)

// checkDirectory verifies the log and the snapshot in a stopped server's data directory. It
// changes nothing, and prints its report only if both are intact.
func checkDirectory(dir string) error {
	log := filepath.Join(dir, "log")
	report, err := storage.Check(log)
	if err != nil {
		return err
	}
	disk, err := storage.OpenReadOnly(log)
	if err != nil {
		return err
	}
	defer disk.Close()
	snapshot, err := raft.CheckSnapshot(disk.Group(1), filepath.Join(dir, "snapshots"))
	if err != nil {
		return err
	}
	fmt.Print(report)
	if snapshot != "" {
		fmt.Printf("%s: in order.\n", snapshot)
	}
	return nil
}
