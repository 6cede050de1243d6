package main

import (
	"fmt"
	"os"
	"path/filepath"

	"pontoon.dev/go-shim/raft"
	"pontoon.dev/go-shim/storage"
)

// checkPath verifies a backup or a data directory.
func checkPath(path string) error {
	if stat, err := os.Stat(path); path != "-" && err == nil && stat.IsDir() {
		return checkDirectory(path)
	}
	backup, err := openInput(path)
	if err != nil {
		return err
	}
	defer backup.Close()
	info, err := raft.CheckBackup(backup)
	if err != nil {
		return fmt.Errorf("%s: %w", path, err)
	}
	fmt.Printf("%s: in order, %s.\n", path, describeBackup(info))
	return nil
}

// checkDirectory verifies the log and the snapshot in a stopped server's data directory. It
// changes nothing, and prints its report only if both are intact.
func checkDirectory(dir string) error {
	if err := checkNoRestore(dir); err != nil {
		return err
	}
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
