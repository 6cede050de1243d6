package raft

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
)

// A DurableFSM at the index of the stored snapshot can write that snapshot's file again, but the same
// state may give other bytes, and thus another name. A storage takes only a later snapshot, which an
// idle cluster never has. So the storage keeps the old reference, and a record in the snapshot
// directory holds the new one. The record is pruned with the other files of its index.

// replaced, appended to the name that the storage has, is the name of that record.
const replaced = ".replaced"

// followReplacement makes the snapshot refer to the file that has replaced its own, if that file is
// intact. A corrupt record matches no file, so it needs no checksum.
func (s *StoredSnapshot) followReplacement(dir string) {
	old := referenceIn(s.Data)
	if old == nil || dir == "" {
		return
	}
	if record, err := os.ReadFile(filepath.Join(dir, old.name+replaced)); err == nil && isIntact(dir, record) {
		s.setReference(record)
	}
}

// setReference replaces the snapshot's reference. It does not change the storage's memory.
func (s *StoredSnapshot) setReference(encoded []byte) {
	_, old, _ := unwrap(s.Data)
	s.Data = slices.Concat(s.Data[:len(s.Data)-len(old)], encoded)
}

// isIntact reads the file that an encoded reference names, and reports whether it matches.
func isIntact(dir string, encoded []byte) bool {
	file, err := openChecked(dir, encoded)
	return err == nil && file.close() == nil
}

// replaceBadFile writes the snapshot's file again if it is missing or corrupt and the FSM is at its
// index. A running node could replace it only after another commit. loaded is the reference that
// the storage has, or nil.
func (d *durableState) replaceBadFile(fsm FSM, files *files, snapshot *StoredSnapshot, loaded *reference) error {
	if !d.isEnabled || d.atStart != snapshot.Index || loaded == nil {
		return nil
	}
	if isReplaced := referenceIn(snapshot.Data).name != loaded.name; isReplaced || isIntact(files.folder, loaded.encode()) {
		return nil
	}
	write, err := fsm.(Saver).Save()
	var ref *reference
	if err == nil {
		ref, err = files.write(snapshot.Index, write, nil)
	}
	if err == nil {
		err = files.recordReplacement(snapshot.Index, loaded, ref)
	}
	if err != nil {
		return fmt.Errorf("%w: replacing the missing or corrupt file of index %d: %w", ErrSnapshotFailed, snapshot.Index, err)
	}
	snapshot.setReference(ref.encode())
	return nil
}

// recordReplacement removes the other files of an index, and then records that ref replaces old.
// After a crash before its end, the next start repeats the repair.
func (f *files) recordReplacement(index uint64, old, ref *reference) error {
	entries, _ := os.ReadDir(f.folder)
	for _, entry := range entries {
		if name := entry.Name(); name != ref.name && strings.HasPrefix(name, fileIndex(index)) {
			os.Remove(filepath.Join(f.folder, name))
		}
	}
	if ref.name == old.name {
		return nil
	}
	to, err := f.create(fileIndex(index) + unfinished)
	if err != nil {
		return err
	}
	defer to.file.Close()
	_, err = to.Write(ref.encode())
	if err := errors.Join(err, to.Flush()); err != nil {
		return err
	}
	return to.finish(old.name + replaced)
}
