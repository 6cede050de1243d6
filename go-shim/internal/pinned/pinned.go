// Package pinned keeps changes of files in the directory that was opened. A path can come to lead elsewhere while a
// server runs, as after a late mount or a restore in place, and that other directory must stay as it is.
//
// Each change follows a check of the path, because os.Root cannot open a directory that may be written but not listed.
// A short race remains: if the path changes between those two system calls, that one change reaches the other directory.
package pinned

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"syscall"
)

// ErrReplaced is returned instead of a change if the path leads to another directory.
var ErrReplaced = errors.New("it is not the directory that was opened")

// Dir is a path, and the directory to which it led. The paths that its methods take are directly in it.
//
// The directory stays open until Close, because a remembered inode number does not identify it: a union file system
// can change that number, and others give a deleted directory's number to a new one.
type Dir struct {
	Path string
	File *os.File
	info os.FileInfo // replaces File if the directory cannot be opened, as one that may be written but not listed
}

// Pin notes the directory to which a path leads now. After an error, every change through the result fails.
func Pin(path string) (Dir, error) {
	path = Abs(filepath.Clean(path)) // as filepath.Join makes the paths of its files
	// The suffix excludes other files, because opening a pipe would block.
	if file, err := os.Open(path + "/."); err == nil {
		return Dir{Path: path, File: file}, nil
	}
	info, err := os.Stat(path)
	return Dir{Path: path, info: info}, err
}

// Close ends the use of d and of its copies.
func (d Dir) Close() { d.File.Close() } // that accepts nil

// Abs makes a path independent of the working directory. It differs from filepath.Abs in ignoring $PWD, whose links
// would change the meaning of "..". The path stays relative if the process may not look up its working directory.
func Abs(path string) string {
	if path == "" || filepath.IsAbs(path) {
		return path
	}
	working, err := syscall.Getwd()
	if err == nil {
		_, err = os.Stat(working)
	}
	if err != nil {
		return path
	}
	return filepath.Join(working, path)
}

// Check returns an error unless the path still leads to the directory.
func (d Dir) Check() error {
	info, err := os.Stat(d.Path)
	if d.File != nil {
		d.info, _ = d.File.Stat() // after an error, they do not count as the same
	}
	if err == nil && !os.SameFile(info, d.info) {
		return fmt.Errorf("%s was replaced or mounted over: %w", d.Path, ErrReplaced)
	}
	return err
}

// Change calls a function that changes one file, if Check succeeds.
func (d Dir) Change(change func() error) error {
	if err := d.Check(); err != nil {
		return err
	}
	return change()
}

// Remove is os.Remove inside Change.
func (d Dir) Remove(path string) error { return d.Change(func() error { return os.Remove(path) }) }

// Rename is os.Rename inside Change.
func (d Dir) Rename(from, to string) error {
	return d.Change(func() error { return os.Rename(from, to) })
}

// OpenFile is os.OpenFile inside Change. A new file is private.
func (d Dir) OpenFile(path string, flags int) (*os.File, error) {
	if err := d.Check(); err != nil {
		return nil, err
	}
	return os.OpenFile(path, flags, 0o600)
}
