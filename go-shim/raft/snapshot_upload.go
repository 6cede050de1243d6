package raft

import (
	"context"
	"io"
	"maps"
	"os"
	"sync/atomic"

	"pontoon.dev/go-shim/internal/snapdir"
)

// uploadState is the sender's side of the snapshot transfers. Only its methods write its fields.
type uploadState struct {
	transfers map[uint64]*transfer // by follower
	open      map[*upload]bool
	tailBytes uint64 // Config.LogTailBytes, or its default
}

func newUploadState(tailBytes uint64) uploadState {
	return uploadState{transfers: map[uint64]*transfer{}, open: map[*upload]bool{}, tailBytes: tailBytes}
}

// transferOf returns a transfer of the file with this name, or nil.
func (s *uploadState) transferOf(name string) *transfer {
	for _, t := range s.transfers {
		if t.name == name && name != "" {
			return t
		}
	}
	return nil
}

func (s *uploadState) setTransfer(to uint64, t *transfer) { s.transfers[to] = t }

func (s *uploadState) forgetTransfer(to uint64) { delete(s.transfers, to) }

// forgetTransfersOf keeps a corrupt file from being announced again. Its downloads fail by themselves.
func (s *uploadState) forgetTransfersOf(name string) {
	maps.DeleteFunc(s.transfers, func(_ uint64, t *transfer) bool { return t.name == name })
}

func (s *uploadState) forgetAllTransfers() { clear(s.transfers) }

// setGoals sets the index that a follower must reach for its transfer to end.
func (s *uploadState) setGoals(lastIndex uint64) {
	for _, t := range s.transfers {
		t.goal = lastIndex
	}
}

// add registers an upload, which then reports its progress to the transfers of its file.
func (s *uploadState) add(u *upload) {
	if t := s.transferOf(u.name); t != nil {
		u.sent = t.sent
	}
	s.open[u] = true
}

func (s *uploadState) remove(u *upload) { delete(s.open, u) }

// cancel stops the uploads of the files that isUnwanted names.
func (s *uploadState) cancel(isUnwanted func(name string) bool) {
	for u := range s.open {
		if isUnwanted(u.name) {
			u.cancel()
			s.remove(u)
		}
	}
}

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
	file, err := os.Open(n.files.Join(name)) // without a descriptor, the other server asks again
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
	n.replica.uploads.add(u)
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
	u.node.replica.uploads.remove(u)
	return nil
}
