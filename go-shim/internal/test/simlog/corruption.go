package simlog

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"

	"pontoon.dev/go-shim/internal/core"
)

// readZeros makes the store read from files that have only zeros, and then restores them. The caller holds mu,
// which excludes all writes.
func (l *Log) readZeros(load core.Load) (err error) {
	names, _ := fs.Glob(os.DirFS(l.Dir()), "log-*") // the pattern is valid
	for _, name := range names {
		path := filepath.Join(l.Dir(), name)
		content, readErr := os.ReadFile(path)
		if readErr != nil {
			return readErr
		}
		defer func() { err = errors.Join(err, overwrite(path, content)) }()
		if err := overwrite(path, make([]byte, len(content))); err != nil {
			return err
		}
	}
	return l.Log.Read(load, func(core.Loaded) {})
}

func overwrite(path string, content []byte) error {
	file, err := os.OpenFile(path, os.O_WRONLY, 0)
	if err != nil {
		return err
	}
	_, err = file.Write(content)
	return errors.Join(err, file.Close())
}

// Shrink implements storageinfo.Log.
func (l *Log) Shrink() (freed uint64, err error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.Log.Shrink()
}

// RetireCorruptFiles implements storageinfo.Log.
func (l *Log) RetireCorruptFiles() error {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.Log.RetireCorruptFiles()
}
