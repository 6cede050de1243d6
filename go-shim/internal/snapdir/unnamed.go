package snapdir

import (
	"context"
	"io"
	"os"
	"path/filepath"

	"pontoon.dev/go-shim/internal/descriptors"
)

// unnamedFile is a complete snapshot that no directory lists.
type unnamedFile struct {
	name string // that it would have
	file *os.File
}

// WriteUnnamed is like Write, but leaves no file in any directory, so it also works if the path is missing or leads
// to another directory. It is for a backup. The content is kept for one call of OpenFile, or until the next write.
func (d *Dir) WriteUnnamed(ctx context.Context, index uint64, write func(io.Writer) error) (*Reference, error) {
	d.keepUnnamed(nil)
	var file *os.File
	err := d.Descriptors.Retry(ctx, func() (err error) {
		file, err = createUnnamed(d.Path)
		return err
	})
	if err != nil {
		_ = write(failedWriter{err}) // it may have to release a transaction
		return nil, err
	}
	defer d.usesReserve.Store(false)
	ref, err := d.newWriter(ctx, file).writeState(index, write)
	if err == nil {
		_, err = file.Seek(0, io.SeekStart)
	}
	if err != nil {
		file.Close()
		return nil, err
	}
	d.keepUnnamed(&unnamedFile{ref.Name, file})
	return ref, nil
}

// createUnnamed creates a file in dir, or else in the nearest directory above it that allows that, and removes its name.
func createUnnamed(dir string) (*os.File, error) {
	file, err := os.CreateTemp(dir, ".backup-")
	if err == nil {
		os.Remove(file.Name())
	} else if above := filepath.Dir(dir); above != dir && !descriptors.IsShortage(err) {
		if file, aboveErr := createUnnamed(above); aboveErr == nil || descriptors.IsShortage(aboveErr) {
			return file, aboveErr
		}
	}
	return file, err
}

func (d *Dir) keepUnnamed(next *unnamedFile) {
	if old := d.unnamed.Swap(next); old != nil {
		old.file.Close()
	}
}

// OpenFile opens a complete snapshot for reading, which may be the one that WriteUnnamed has written.
func (d *Dir) OpenFile(ctx context.Context, name string) (*os.File, error) {
	if kept := d.unnamed.Load(); kept != nil && kept.name == name && d.unnamed.CompareAndSwap(kept, nil) {
		return kept.file, nil
	}
	return d.Descriptors.Open(ctx, d.Join(name), os.O_RDONLY)
}
