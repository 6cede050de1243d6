package datadir

import (
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"

	"pontoon.dev/go-shim/internal/owner"
	"pontoon.dev/go-shim/internal/pinned"
	"pontoon.dev/go-shim/raft"
)

// Restore fills an empty data directory from a backup, for server id at address. If the backup is
// invalid or cannot be written, the directory is left as it was.
func (d Dir) Restore(id uint64, address string, backup io.Reader) (info raft.BackupInfo, err error) {
	err = d.Fill(id, func(config raft.Config, log raft.Storage) error {
		info, err = raft.Restore(config, log, address, backup)
		return err
	})
	return info, err
}

// Fill fills an empty data directory for server id, with a function that calls raft.Restore or raft.Import.
// If that fails, the directory is left as it was.
func (d Dir) Fill(id uint64, seed func(raft.Config, raft.Storage) error) error {
	dir := string(d)
	if _, err := d.HasLog(); err != nil {
		return err
	}
	home, err := pinned.Pin(dir)
	isNew := errors.Is(err, os.ErrNotExist)
	if isNew {
		if err := owner.MkdirAll(dir); err != nil {
			return err
		}
		home, _ = pinned.Pin(dir) // ReadDir reports an error
	}
	defer home.Close()
	entries, err := os.ReadDir(dir)
	if err != nil {
		return err
	}
	for _, entry := range entries {
		if entry.Name() != "lost+found" && !isAside(entry) {
			return fmt.Errorf("%s is not empty, it has %q: restore or import into a new directory, "+
				"or stop its server and move its files into a new subdirectory whose name begins with %s", d, entry.Name(), asidePrefix)
		}
	}
	staged := d.Staging()
	if err := home.Change(func() error { return os.Mkdir(string(staged), 0o700) }); err != nil {
		return err
	}
	if err := staged.stage(id, seed); err != nil {
		err = errors.Join(err, home.Change(func() error { return os.RemoveAll(string(staged)) }))
		if isNew {
			home.Remove(dir)
		}
		return err
	}
	return publish(string(staged), home)
}

// asidePrefix begins the names of the subdirectories into which an operator moves old files. The shell's * leaves them out.
const asidePrefix = ".old"

func isAside(entry os.DirEntry) bool {
	return entry.IsDir() && strings.HasPrefix(entry.Name(), asidePrefix)
}

// stage writes a complete data directory.
func (d Dir) stage(id uint64, seed func(raft.Config, raft.Storage) error) error {
	p := d.Pin()
	defer p.Close()
	disk, err := p.OpenLog()
	if err != nil {
		return err
	}
	err = seed(raft.Config{ID: id, SnapshotDir: p.Snapshots()}, disk.Group(Group))
	if err = errors.Join(err, disk.Close()); err != nil {
		return err
	}
	return errors.Join(p.SetID(id), owner.Inherit(string(p.Dir)))
}

// publish moves the staged files into the data directory. The staging directory is durable before the
// first move and is removed after the last, so a crash in between cannot go unnoticed.
func publish(staged string, home pinned.Dir) error {
	dir := home.Path
	if err := errors.Join(Sync(dir), Sync(filepath.Join(dir, ".."))); err != nil {
		return err
	}
	for _, name := range []string{"log", "snapshots", "id"} {
		if err := home.Rename(filepath.Join(staged, name), filepath.Join(dir, name)); err != nil {
			return err
		}
	}
	if err := Sync(dir); err != nil {
		return err
	}
	return errors.Join(home.Remove(staged), Sync(dir))
}
