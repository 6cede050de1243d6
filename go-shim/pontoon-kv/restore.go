package main

import (
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"path/filepath"

	"pontoon.dev/go-shim/raft"
	"pontoon.dev/go-shim/storage"
)

// stagingDir is where a restore builds the files, inside the data directory because that may be a
// mount point. A server does not start while it exists.
const stagingDir = "restore.part"

// restoreCommand is "pontoon-kv restore".
func restoreCommand(args []string) error {
	o := &options{}
	flags := flag.NewFlagSet("restore", flag.ExitOnError)
	flags.Uint64Var(&o.id, "id", 0, "ID of the new cluster's first server")
	flags.StringVar(&o.address, "address", "", "where other servers and clients reach it: LISTEN,CLIENTS")
	flags.Parse(args)
	if flags.NArg() != 2 || o.id == 0 || o.address == "" {
		return errors.New("usage: pontoon-kv restore -id ID -address LISTEN,CLIENTS FILE DIR")
	}
	if err := checkReachable(o.address); err != nil {
		return err
	}
	backup, err := openInput(flags.Arg(0))
	if err != nil {
		return err
	}
	defer backup.Close()
	o.data = flags.Arg(1)
	info, err := restoreDirectory(o, backup)
	if err != nil {
		return fmt.Errorf("restore of %s failed: %w", flags.Arg(0), err)
	}
	fmt.Printf("Restored %s.\nServer %d is the only member of a new cluster. Start it, then add servers with empty directories and -join.\n", describeBackup(info), o.id)
	return nil
}

// restoreDirectory fills an empty data directory from a backup. If the backup is invalid or cannot be
// written, the directory is left as it was.
func restoreDirectory(o *options, backup io.Reader) (raft.BackupInfo, error) {
	entries, err := os.ReadDir(o.data)
	isNew := errors.Is(err, os.ErrNotExist)
	if isNew {
		err = os.MkdirAll(o.data, 0o700)
	}
	if err = errors.Join(err, checkNoRestore(o.data)); err != nil {
		return raft.BackupInfo{}, err
	}
	for _, entry := range entries {
		if entry.Name() != "lost+found" {
			return raft.BackupInfo{}, fmt.Errorf("%s is not empty, it has %q: restore into a new directory", o.data, entry.Name())
		}
	}
	staged := &options{id: o.id, address: o.address, data: filepath.Join(o.data, stagingDir)}
	if err := os.Mkdir(staged.data, 0o700); err != nil {
		return raft.BackupInfo{}, err
	}
	info, err := stage(staged, backup)
	if err != nil {
		err = errors.Join(err, os.RemoveAll(staged.data))
		if isNew {
			os.Remove(o.data)
		}
		return raft.BackupInfo{}, err
	}
	return info, publish(staged.data, o.data)
}

// stage writes a complete data directory.
func stage(o *options, backup io.Reader) (raft.BackupInfo, error) {
	disk, err := storage.Open(filepath.Join(o.data, "log"))
	if err != nil {
		return raft.BackupInfo{}, err
	}
	info, err := raft.Restore(raft.Config{ID: o.id, SnapshotDir: o.snapshotDir()}, disk.Group(1), o.address, backup)
	if err = errors.Join(err, disk.Close()); err != nil {
		return raft.BackupInfo{}, err
	}
	return info, errors.Join(os.WriteFile(o.idFile(), fmt.Append(nil, o.id), 0o600), syncPath(o.idFile()))
}

// publish moves the staged files into the data directory. The staging directory is durable before the
// first move and is removed after the last, so a crash in between cannot go unnoticed.
func publish(staged, dir string) error {
	if err := errors.Join(syncPath(dir), syncPath(filepath.Join(dir, ".."))); err != nil {
		return err
	}
	for _, name := range []string{"log", "snapshots", "id"} {
		if err := os.Rename(filepath.Join(staged, name), filepath.Join(dir, name)); err != nil {
			return err
		}
	}
	if err := syncPath(dir); err != nil {
		return err
	}
	return errors.Join(os.Remove(staged), syncPath(dir))
}

// checkNoRestore rejects a data directory with a restore that has not finished.
func checkNoRestore(dir string) error {
	if _, err := os.Lstat(filepath.Join(dir, stagingDir)); err == nil {
		return fmt.Errorf("a restore into %s is running or was interrupted: if it was interrupted, empty the directory and restore again", dir)
	}
	return nil
}
