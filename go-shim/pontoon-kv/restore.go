package main

import (
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"path/filepath"

	"pontoon.dev/go-shim/pontoon-kv/internal/address"
	"pontoon.dev/go-shim/pontoon-kv/internal/datadir"
	"pontoon.dev/go-shim/pontoon-kv/internal/owner"
	"pontoon.dev/go-shim/raft"
	"pontoon.dev/go-shim/storage"
)

// restoreCommand is "pontoon-kv restore".
func restoreCommand(args []string) error {
	o := &options{}
	flags := flag.NewFlagSet("restore", flag.ExitOnError)
	flags.Uint64Var(&o.id, "id", 0, "ID of the new cluster's first server")
	flags.StringVar(&o.address, "address", "", "where other servers and clients reach it: LISTEN,CLIENTS")
	const form = "-id ID -address LISTEN,CLIENTS FILE DIR"
	args, err := parseCommand(flags, form, 2, 2, args)
	if err != nil {
		return err
	} else if o.id == 0 || o.address == "" {
		return errors.New("-id (above 0) and -address are needed\nusage: pontoon-kv restore " + form)
	}
	if o.address, err = address.Reachable(o.address); err != nil {
		return fmt.Errorf("-address: %w", err)
	}
	backup, err := openInput(args[0])
	if err != nil {
		return err
	}
	defer backup.Close()
	o.data = datadir.Dir(args[1])
	info, err := restoreDirectory(o, backup)
	if err != nil {
		return fmt.Errorf("restore of %s failed: %w", args[0], err)
	}
	fmt.Printf("Restored %s.\nServer %d is the only member of a new cluster. Start it, then add servers with empty directories and -join.\n", describeBackup(info), o.id)
	return nil
}

// restoreDirectory fills an empty data directory from a backup. If the backup is invalid or cannot be
// written, the directory is left as it was.
func restoreDirectory(o *options, backup io.Reader) (raft.BackupInfo, error) {
	dir := string(o.data)
	if _, err := o.data.HasLog(); err != nil {
		return raft.BackupInfo{}, err
	}
	entries, err := os.ReadDir(dir)
	isNew := errors.Is(err, os.ErrNotExist)
	if isNew {
		err = owner.MkdirAll(dir)
	}
	if err != nil {
		return raft.BackupInfo{}, err
	}
	for _, entry := range entries {
		if entry.Name() != "lost+found" {
			return raft.BackupInfo{}, fmt.Errorf("%s is not empty, it has %q: restore into a new directory", o.data, entry.Name())
		}
	}
	staged := &options{id: o.id, address: o.address, data: o.data.Staging()}
	if err := os.Mkdir(string(staged.data), 0o700); err != nil {
		return raft.BackupInfo{}, err
	}
	info, err := stage(staged, backup)
	if err != nil {
		err = errors.Join(err, os.RemoveAll(string(staged.data)))
		if isNew {
			os.Remove(dir)
		}
		return raft.BackupInfo{}, err
	}
	return info, publish(string(staged.data), dir)
}

// stage writes a complete data directory.
func stage(o *options, backup io.Reader) (raft.BackupInfo, error) {
	disk, err := storage.Open(o.data.Log())
	if err != nil {
		return raft.BackupInfo{}, err
	}
	info, err := raft.Restore(raft.Config{ID: o.id, SnapshotDir: o.data.Snapshots()}, disk.Group(1), o.address, backup)
	if err = errors.Join(err, disk.Close()); err != nil {
		return raft.BackupInfo{}, err
	}
	return info, errors.Join(o.data.SetID(o.id), owner.Inherit(string(o.data)))
}

// publish moves the staged files into the data directory. The staging directory is durable before the
// first move and is removed after the last, so a crash in between cannot go unnoticed.
func publish(staged, dir string) error {
	if err := errors.Join(datadir.Sync(dir), datadir.Sync(filepath.Join(dir, ".."))); err != nil {
		return err
	}
	for _, name := range []string{"log", "snapshots", "id"} {
		if err := os.Rename(filepath.Join(staged, name), filepath.Join(dir, name)); err != nil {
			return err
		}
	}
	if err := datadir.Sync(dir); err != nil {
		return err
	}
	return errors.Join(os.Remove(staged), datadir.Sync(dir))
}
