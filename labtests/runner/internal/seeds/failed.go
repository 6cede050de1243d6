// Package seeds remembers the seeds of failed runs, and checks that a seed repeats its run.
package seeds

import (
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
)

// Failed lists seeds by the name of the test.
type Failed map[string][]uint64

// Store is the file with the last failed seeds of one package and Raft.
type Store string

// StoreIn returns the store in a cache directory for a package's directory and a Raft.
func StoreIn(cache, pkg, raft string) Store {
	sum := sha256.Sum256([]byte(pkg + "\x00" + raft))
	return Store(filepath.Join(cache, "failed", fmt.Sprintf("%x.json", sum[:8])))
}

// Load returns no seeds if none were saved.
func (s Store) Load() (Failed, error) {
	text, err := os.ReadFile(string(s))
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	} else if err != nil {
		return nil, err
	}
	var failed Failed
	if err := json.Unmarshal(text, &failed); err != nil {
		return nil, fmt.Errorf("%s is corrupt, delete it: %w", s, err)
	}
	return failed, nil
}

// Save replaces the saved seeds atomically.
func (s Store) Save(failed Failed) error {
	text, err := json.Marshal(failed)
	if err != nil {
		return err
	}
	if err := os.MkdirAll(filepath.Dir(string(s)), 0o777); err != nil {
		return err
	}
	temporary := fmt.Sprint(s, ".", os.Getpid())
	if err := os.WriteFile(temporary, text, 0o666); err != nil {
		return err
	}
	return os.Rename(temporary, string(s))
}
