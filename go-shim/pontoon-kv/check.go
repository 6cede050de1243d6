package main

import (
	"fmt"
	"os"

	"pontoon.dev/go-shim/internal/datadir"
	"pontoon.dev/go-shim/raft"
)

// checkPath verifies a backup or a data directory.
func checkPath(path string) error {
	if stat, err := os.Stat(path); path != "-" && err == nil && stat.IsDir() {
		report, err := datadir.Dir(path).Verify()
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
