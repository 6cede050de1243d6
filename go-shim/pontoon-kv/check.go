package main

import (
	"fmt"
	"os"

	"pontoon.dev/go-shim/pontoon-kv/internal/datadir"
	"pontoon.dev/go-shim/raft"
	"pontoon.dev/go-shim/storage"
)

// checkPath verifies a backup or a data directory.
func checkPath(path string) error {
	if stat, err := os.Stat(path); path != "-" && err == nil && stat.IsDir() {
		report, err := verifyDirectory(datadir.Dir(path))
		fmt.Print(report)
		return err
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

// verifyDirectory checks the log and the snapshot in a stopped server's data directory. It needs no
// write access, and returns a report only if both are intact.
func verifyDirectory(dir datadir.Dir) (report string, err error) {
	if hasLog, err := dir.HasLog(); err != nil {
		return "", err
	} else if !hasLog {
		return "", fmt.Errorf("%s is not the data directory of a server: it has no log", dir)
	}
	if report, err = storage.Check(dir.Log()); err != nil {
		return "", err
	}
	disk, err := storage.OpenReadOnly(dir.Log())
	if err != nil {
		return "", err
	}
	defer disk.Close()
	if snapshot, err := raft.CheckSnapshot(disk.Group(1), dir.Snapshots()); err != nil {
		return "", err
	} else if snapshot != "" {
		report += snapshot + ": in order.\n"
	}
	if id, err := dir.ID(); err != nil {
		return "", err
	} else if id == 0 {
		report += dir.IDFile() + " is missing or empty. It holds no data: the next start writes it, and recover takes -id instead.\n"
	}
	return report, nil
}
