package raft

import (
	"bytes"
	"context"
	"crypto/sha256"
	"fmt"
	"hash"
	"io"
	"os"
	"path/filepath"

	"pontoon.dev/go-shim/internal/descriptors"
	"pontoon.dev/go-shim/internal/snapdir"
	"pontoon.dev/go-shim/internal/volume"
)

// CheckSnapshot verifies the snapshot file that a stopped server would load at its next start, and
// returns the file's path. Pass that server's Storage and Config.SnapshotDir. The path is empty if
// the server needs no file, because it has no snapshot or because its DurableFSM holds the state.
// CheckSnapshot returns ErrCorrupt if the file is missing or corrupt. It changes nothing.
//
// A server whose DurableFSM has reached the snapshot's index can run without the file, and writes a
// new one when needed. CheckSnapshot may report the old file until that server's next snapshot.
func CheckSnapshot(storage Storage, snapshotDir string) (path string, err error) {
	stored, err := describeStorage(storage).loadOutline()
	if err != nil {
		return "", err
	}
	data := stored.Snapshot.Data
	if len(stored.WholeState) > 0 {
		data = stored.WholeSnapshot
	}
	if len(data) == 0 || isCheckpoint(data) {
		return "", nil
	}
	_, encoded, err := unwrap(data)
	if err != nil {
		return "", err
	}
	snapshot, err := openChecked(snapshotDir, encoded)
	if err != nil {
		return "", err
	}
	volume.Of(snapshotDir).Evict(snapshot.file)
	return snapshot.file.Name(), snapshot.close()
}

// isUnusable verifies the stored snapshot's file, and has it replaced if it is missing or corrupt.
func (n *Node) isUnusable(ctx context.Context, index uint64, name string) bool {
	err := n.checkSnapshotFile(ctx, name)
	n.mu.Lock()
	defer n.mu.Unlock()
	if err != nil && ctx.Err() == nil && name == n.replica.snapshots.name {
		n.replica.noteCorruptSnapshot(index, err)
	}
	return err != nil
}

// remedy is the advice for a server that has lost a part of its files.
const remedy = "keep this server's files, which may be the last copy. See docs/reference/disk-faults.md#corrupt-or-missing-files"

// openChecked opens the snapshot file that an encoded reference names.
func openChecked(dir string, encoded []byte) (*checked, error) {
	ref := snapdir.Decode(encoded)
	if ref == nil {
		return nil, errForm
	}
	file, err := os.Open(filepath.Join(dir, ref.Name))
	if descriptors.IsShortage(err) {
		return nil, fmt.Errorf("raft: %w", err)
	} else if err != nil {
		return nil, fmt.Errorf("%w: the log refers to a snapshot that is not there: %w: %s", ErrCorrupt, err, remedy)
	}
	return &checked{file: file, digest: sha256.New(), ref: ref}, nil
}

// checked reads a snapshot's file. Its end is an error if the file is not what was written.
type checked struct {
	file   *os.File
	digest hash.Hash
	size   uint64
	ref    *snapdir.Reference
}

// Read implements io.Reader.
func (c *checked) Read(b []byte) (int, error) {
	n, err := c.file.Read(b)
	c.digest.Write(b[:n])
	c.size += uint64(n)
	if err == io.EOF && (c.size != c.ref.Size || !bytes.Equal(c.digest.Sum(nil), c.ref.Digest)) {
		err = fmt.Errorf("%w: snapshot %s: %s", ErrCorrupt, c.file.Name(), remedy)
		if cause := snapdir.CompareLength(c.file.Name(), c.size, c.ref.Size); cause != nil {
			err = fmt.Errorf("%w: snapshot %w: %s", ErrCorrupt, cause, remedy)
		}
	}
	return n, err
}

// verify reads the whole file, and rewinds it.
func (c *checked) verify() error {
	if _, err := io.Copy(io.Discard, c); err != nil {
		return err
	}
	c.digest.Reset()
	c.size = 0
	_, err := c.file.Seek(0, io.SeekStart)
	return err
}

// close reads what the FSM has left over, for a damaged file may end early for it.
func (c *checked) close() error {
	defer c.file.Close()
	_, err := io.Copy(io.Discard, c)
	return err
}
