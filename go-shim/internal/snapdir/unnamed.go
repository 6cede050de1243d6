package snapdir

import (
	"context"
	"io"
	"os"
	"path/filepath"

	"pontoon.dev/go-shim/internal/descriptors"
)

// WriteUnnamed is like Write, but leaves no file in any directory, so it also works if the path is missing or leads
// to another directory. The content is not durable, and lasts until the caller closes the file.
func (d *Dir) WriteUnnamed(ctx context.Context, index uint64, write func(io.Writer) error) (*os.File, *Reference, error) {
	w := d.newWriter(ctx)
	err := d.Descriptors.Retry(ctx, func() (err error) {
		w.file, err = createUnnamed(d.Path)
		return err
	})
	if err != nil {
		_ = write(failedWriter{err}) // it may have to release a transaction
		return nil, nil, err
	}
	defer d.usesReserve.Store(false)
	ref, err := w.writeState(index, write)
	if err != nil {
		w.file.Close()
		return nil, nil, err
	}
	return w.file, ref, nil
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
