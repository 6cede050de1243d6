package raft

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
)

// files makes the folder for snapshots, if there is to be one, and keeps other nodes away from it.
func (c *Config) files(fsm FSM, transport Transport) (*files, error) {
	if c.SnapshotDir == "" {
		return nil, nil
	}
	if _, ok := fsm.(Saver); !ok {
		return nil, fmt.Errorf("%w: SnapshotDir is set, and the FSM is no Saver", ErrConfig)
	}
	if _, ok := transport.(Fetcher); !ok {
		return nil, fmt.Errorf("%w: SnapshotDir is set, and the Transport is no Fetcher", ErrConfig)
	}
	err := os.MkdirAll(c.SnapshotDir, 0o700)
	if err != nil {
		return nil, fmt.Errorf("%w: SnapshotDir: %w", ErrConfig, err)
	}
	f := &files{folder: c.SnapshotDir}
	if f.own, err = os.Open(f.folder); err != nil {
		return nil, fmt.Errorf("%w: SnapshotDir: %w", ErrConfig, err)
	}
	if !lock(f.own) {
		f.own.Close()
		return nil, fmt.Errorf("%w: SnapshotDir: another node uses %s: give each a folder of its own, also those of one process", ErrConfig, f.folder)
	}
	if err := tidy(f.folder); err != nil {
		f.close()
		return nil, fmt.Errorf("%w: SnapshotDir: %w", ErrConfig, err)
	}
	return f, nil
}

// close lets other nodes have the folder.
func (f *files) close() {
	if f != nil {
		unlock(f.own)
		f.own.Close()
	}
}

// checkForm refuses to take a file's name for the state, or the state for a file's name.
func (c *Config) checkForm(stored *StoredSnapshot) error {
	if stored.Index == 0 || c.Profile == ProfileLab {
		return nil
	}
	_, state, err := unwrap(stored.Data)
	if err != nil {
		return err
	}
	if _, err := decodeReference(state); (err == nil) != (c.SnapshotDir != "") {
		return errForm
	}
	return nil
}

// tidy removes the snapshots that a crash has left unfinished. To make one shows that the folder can be written to.
func tidy(folder string) error {
	probe, err := os.OpenFile(filepath.Join(folder, unfinished), os.O_CREATE|os.O_WRONLY, 0o600)
	if err != nil {
		return err
	}
	probe.Close()
	files, err := os.ReadDir(folder)
	for _, file := range files {
		if strings.HasSuffix(file.Name(), unfinished) {
			err = errors.Join(err, os.Remove(filepath.Join(folder, file.Name())))
		}
	}
	return err
}

// whileOpen closes a file when the node ends, so that whoever reads or writes it stops. The
// context ends then, too; the function that is returned ends both.
func (n *Node) whileOpen(file *os.File) (context.Context, func()) {
	ctx, cancel := context.WithCancel(context.Background())
	go func() {
		select {
		case <-n.replica.done:
			file.Close()
			cancel()
		case <-ctx.Done():
		}
	}()
	return ctx, cancel
}
