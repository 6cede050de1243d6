package main

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strconv"

	"pontoon.dev/go-shim/raft"
	"pontoon.dev/go-shim/storage"
)

// recoverDirectory makes the stopped server of a data directory the only member of a new cluster.
func recoverDirectory(dir string) error {
	if err := checkNoRestore(dir); err != nil {
		return err
	}
	text, err := os.ReadFile((&options{data: dir}).idFile())
	if err != nil {
		return fmt.Errorf("%s is not the data directory of a server: %w", dir, err)
	}
	id, err := strconv.ParseUint(string(text), 10, 64)
	if err != nil {
		return fmt.Errorf("%s does not name its server: %w", dir, err)
	}
	disk, err := storage.Open(filepath.Join(dir, "log"))
	if err != nil {
		return err
	}
	if _, err = raft.CheckSnapshot(disk.Group(1), filepath.Join(dir, "snapshots")); err == nil {
		err = raft.Recover(raft.Config{ID: id}, disk.Group(1))
	}
	if err = errors.Join(err, disk.Close()); err != nil {
		return err
	}
	fmt.Printf("Server %d is now the only member of a new cluster. Start it as usual, then add servers with new IDs and -join.\n", id)
	return nil
}
