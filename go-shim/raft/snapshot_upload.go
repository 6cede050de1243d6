package raft

import (
	"context"
	"io"
	"os"
	"sync/atomic"

	"pontoon.dev/go-shim/internal/snapdir"
)

// upload is a snapshot file that another server is downloading. An open file uses disk space even
// after it was removed, so the node can close it.
type upload struct {
	node   *Node
	name   string
	file   *os.File
	offset uint64
	sent   *atomic.Uint64 // see transfer.sent
	cancel context.CancelFunc
}

// OpenSnapshot opens one of this server's snapshot files, starting at offset. The Transport calls
// it to serve another server's FetchSnapshot. The reader fails if the node stops or abandons the
// transfer.
func (n *Node) OpenSnapshot(name string, offset int64) (io.ReadCloser, error) {
	if n.files == nil || !snapdir.IsName(name) {
		return nil, &os.PathError{Op: "open", Path: name, Err: os.ErrNotExist}
	}
	n.verifySnapshotSoon(name, offset > 0)
	file, err := os.Open(n.files.Join(name))
	if err != nil {
		return nil, err
	}
	if _, err := file.Seek(offset, io.SeekStart); err != nil {
		file.Close()
		return nil, err
	}
	ctx, cancel := context.WithCancel(n.replica.ctx)
	context.AfterFunc(ctx, func() { file.Close() })
	u := &upload{node: n, name: name, file: file, offset: uint64(offset), sent: new(atomic.Uint64), cancel: cancel}
	n.mu.Lock()
	defer n.mu.Unlock()
	s := &n.replica.snapshots
	if t := s.transferOf(name); t != nil {
		u.sent = t.sent
	}
	s.uploads[u] = true
	return u, nil
}

// Read implements io.Reader.
func (u *upload) Read(b []byte) (int, error) {
	count, err := u.file.Read(b)
	if u.offset += uint64(count); count > 0 && u.offset > u.sent.Load() {
		u.sent.Store(u.offset) // a concurrent upload may win with a slightly lower offset
	}
	return count, err
}

// Close implements io.Closer.
func (u *upload) Close() error {
	u.file.Close()
	u.cancel()
	u.node.mu.Lock()
	defer u.node.mu.Unlock()
	delete(u.node.replica.snapshots.uploads, u)
	return nil
}

// closeUploads stops the uploads of the files that isUnwanted names.
func (s *snapshotState) closeUploads(isUnwanted func(name string) bool) {
	for u := range s.uploads {
		if isUnwanted(u.name) {
			u.cancel()
			delete(s.uploads, u)
		}
	}
}
