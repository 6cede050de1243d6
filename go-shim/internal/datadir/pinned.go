package datadir

import (
	"errors"
	"os"

	"pontoon.dev/go-shim/internal/pinned"
	"pontoon.dev/go-shim/internal/snapdir"
	"pontoon.dev/go-shim/storage"
)

// Pinned is a data directory that is about to be changed. Its methods fail if the path has come to lead to another one.
type Pinned struct {
	Dir
	Home pinned.Dir

	wasMissing bool
}

// Pin notes the directory to which the path leads. Call it before anything is decided from the directory's files.
func (d Dir) Pin() *Pinned {
	home, err := pinned.Pin(string(d)) // OpenLog reports a lasting error
	return &Pinned{Dir: d, Home: home, wasMissing: errors.Is(err, os.ErrNotExist)}
}

// Close releases the directory. A log that OpenLog has returned stays open.
func (p *Pinned) Close() { p.Home.Close() }

// OpenLog opens the log. It creates the directory if that was missing.
func (p *Pinned) OpenLog() (*storage.Disk, error) {
	if p.wasMissing {
		if err := snapdir.MakeDir(string(p.Dir)); err != nil {
			return nil, err
		}
		*p = *p.Pin()
	}
	if err := p.Home.Check(); err != nil {
		return nil, err
	}
	return storage.Open(p.Log())
}
