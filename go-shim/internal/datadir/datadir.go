// Package datadir knows the layout of a server's data directory, and notices when a part is missing.
package datadir

import (
	"cmp"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strconv"
	"strings"

	"pontoon.dev/go-shim/internal/snapdir"
)

// NewID returns nine random digits as the ID of an empty directory. A leader rejects an ID that is taken,
// and a restart draws another.
func NewID() uint64 { return 1e8 + rand.Uint64N(9e8) }

func isDrawnID(line string) bool { return len(line) == 9 && isID(line) }

// Group is the number of a server's Raft group, in the store and in the transport.
const Group = 1

// Dir is the path of a data directory. A server creates the log before any other file.
type Dir string

// Log returns the directory of the store.
func (d Dir) Log() string { return filepath.Join(string(d), "log") }

// Snapshots returns the directory of the snapshot files.
func (d Dir) Snapshots() string { return filepath.Join(string(d), "snapshots") }

// IDFile returns the file that names the server.
func (d Dir) IDFile() string { return d.idFile().path() }

// Staging returns where a restore builds the files. It is inside the data directory, which may be a
// mount point.
func (d Dir) Staging() Dir { return Dir(filepath.Join(string(d), "restore.part")) }

// HasLog reports whether the directory has any file of a log. The store checks that those are complete.
// It is an error if there is none, but other files show that there was a log.
func (d Dir) HasLog() (bool, error) {
	if staging, err := os.Lstat(string(d.Staging())); err == nil && staging.IsDir() {
		return false, fmt.Errorf("a restore or an import into %s is running or was interrupted: "+
			"if it was interrupted, keep its source, and repeat it into a new directory", d)
	}
	top, topErr := names(string(d))
	log, logErr := names(d.Log())
	snapshots, snapshotsErr := names(d.Snapshots())
	if err := cmp.Or(topErr, logErr, snapshotsErr); err != nil {
		return false, err
	}
	if find(log, "manifest") != "" {
		return true, nil
	}
	if name := findPart(top); name != "" {
		return false, fmt.Errorf("%s has the file %s, so it is a part of a data directory: give the directory that contains log and snapshots", d, name)
	}
	if id, _ := d.ID(); id != 0 {
		return false, d.lostLog(d.IDFile())
	}
	if name := find(snapshots, "*.snapshot", "*.part"); name != "" {
		return false, d.lostLog(filepath.Join(d.Snapshots(), name))
	}
	return find(log, "lock", "manifest.new", "log-*") != "", nil
}

func (d Dir) lostLog(witness string) error {
	return fmt.Errorf("%s is missing, but %s shows that a server has run here. Keep this directory: it may hold "+
		"the last copy of some data. See docs/reference/disk-faults.md#corrupt-or-missing-files", filepath.Join(d.Log(), "manifest"), witness)
}

// names lists a directory. One that does not exist is empty, unless it is a link to a missing target.
func names(dir string) ([]os.DirEntry, error) {
	entries, err := os.ReadDir(dir)
	if errors.Is(err, os.ErrNotExist) {
		if target, err := os.Readlink(dir); err == nil {
			return nil, fmt.Errorf("%s is a link to %s, which is missing: mount it", dir, target)
		}
		return nil, nil
	}
	return entries, err
}

// find returns the first name that matches a pattern, or "".
func find(entries []os.DirEntry, patterns ...string) string {
	for _, pattern := range patterns {
		for _, entry := range entries {
			if ok, _ := filepath.Match(pattern, entry.Name()); ok {
				return entry.Name()
			}
		}
	}
	return ""
}

// findPart returns a file which shows that a directory is the log or the snapshot directory of a server, or "".
func findPart(entries []os.DirEntry) string {
	if find(entries, "manifest") != "" && find(entries, "log-[0-9]*") != "" {
		return "manifest"
	}
	return find(entries, strings.Repeat("[0-9]", 20)+"-*.snapshot")
}

// ID returns the server that the ID file names, or 0 if that file is missing or has anything else.
func (d Dir) ID() (uint64, error) {
	line, err := d.idFile().read()
	if line == "" {
		return 0, err
	}
	return strconv.ParseUint(line, 10, 64)
}

// NoID describes a directory in which neither the log nor a file names the server.
func (d Dir) NoID() string {
	return fmt.Sprintf("%s is missing or has no server ID, and the log names no server: "+
		"write the server's ID into %s. Use the ID that this directory last ran with, and never another server's",
		d.IDFile(), d.idFile().freePath())
}

// Sync makes a file, or the entries of a directory, durable.
func Sync(path string) error { return snapdir.SyncDir(path) }
