package raft

import (
	"bufio"
	"context"
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"hash"
	"io"
	"os"
	"path/filepath"
	"strings"

	"pontoon.dev/go-shim/internal/volume"
	"pontoon.dev/go-shim/internal/wire"
)

// Saver is an FSM that writes its snapshots to files. Config.SnapshotDir requires one.
type Saver interface {
	FSM
	// Save begins a snapshot: it captures the current state, and returns a function that writes that
	// state to w. The node calls Save between two calls of Apply, when the log has grown to
	// Config.SnapshotBytes or TakeSnapshot asks for it. The returned function runs in its own
	// goroutine, concurrently with later calls of Apply. It is called exactly once, even if the
	// snapshot file cannot be created, so it can release resources such as a read transaction.
	Save() (write func(w io.Writer) error, err error)
}

// Fetcher is a Transport that downloads snapshot files from other servers.
type Fetcher interface {
	// FetchSnapshot downloads the named snapshot file from another server, starting at byte offset.
	// That server's ID is the second argument. Its transport serves the download by calling
	// Node.OpenSnapshot.
	//
	// A follower starts a download when it gets an InstallSnapshot request. The leader resends a
	// lost InstallSnapshot only if it is told of the loss. A Fetcher must therefore report every
	// lost request to the done callback of Transport.Send.
	FetchSnapshot(ctx context.Context, from uint64, name string, offset int64) (io.ReadCloser, error)
}

// files keeps the snapshots of a node as files, of which the log has references.
type files struct {
	folder string
	own    *os.File // the folder, open and locked
}

// snapshotName is the name of a snapshot: the last index, and the beginning of the digest,
// for two servers may write the same state in different ways.
const snapshotName = "%020d-%x.snapshot"

// partial ends the name of a file that is not complete, and unfinished that of one that this
// server is writing itself.
const (
	partial    = ".part"
	unfinished = "-own" + partial
)

// errForm: a snapshot is a file, and this server keeps bytes, or the other way round.
var errForm = fmt.Errorf("%w: a snapshot was made with another setting of SnapshotDir: set it on all servers of a cluster or on none, and do not change that later", ErrConfig)

// reference says which file holds a snapshot.
type reference struct {
	name   string
	size   uint64
	digest []byte // SHA-256
}

func (r *reference) encode() []byte {
	return append(appendNumber(wire.Append(nil, r.name), r.size), r.digest...)
}

func decodeReference(b []byte) (*reference, error) {
	r := wire.Reader{B: b}
	ref := &reference{name: string(r.Bytes()), size: r.Uvarint(), digest: r.B}
	if r.Bad || len(ref.digest) != sha256.Size || !strings.HasSuffix(ref.name, ".snapshot") || filepath.Base(ref.name) != ref.name {
		return nil, errForm
	}
	return ref, nil
}

// writer is a snapshot that is being written.
type writer struct {
	*bufio.Writer
	file   *os.File
	digest hash.Hash
	size   uint64
}

func (f *files) create(name string) (*writer, error) {
	file, err := os.OpenFile(filepath.Join(f.folder, name), os.O_CREATE|os.O_RDWR, 0o600)
	if err != nil {
		return nil, err
	}
	w := &writer{file: file, digest: sha256.New()}
	w.Writer = bufio.NewWriterSize(fileAndDigest{w}, 256<<10)
	return w, nil
}

// fileAndDigest writes to both.
type fileAndDigest struct{ w *writer }

func (f fileAndDigest) Write(b []byte) (int, error) {
	n, err := volume.Of(f.w.file.Name()).Write(f.w.file, b)
	f.w.digest.Write(b[:n])
	f.w.size += uint64(n)
	return n, err
}

// finish makes the file durable under this name. Everything is flushed.
func (w *writer) finish(name string) error {
	if err := w.file.Truncate(int64(w.size)); err != nil {
		return err
	}
	if err := volume.Of(w.file.Name()).Sync(w.file); err != nil {
		return err
	}
	path := filepath.Dir(w.file.Name())
	if err := os.Rename(w.file.Name(), filepath.Join(path, name)); err != nil {
		return err
	}
	return syncDir(path)
}

// OpenSnapshot opens one of this server's snapshot files, starting at offset. The Transport calls
// it to serve another server's FetchSnapshot.
func (n *Node) OpenSnapshot(name string, offset int64) (io.ReadCloser, error) {
	if n.files == nil || filepath.Base(name) != name || strings.HasSuffix(name, partial) {
		return nil, fs404(name)
	}
	n.verifySnapshotSoon(name, offset > 0)
	file, err := os.Open(filepath.Join(n.files.folder, name))
	if err != nil {
		return nil, err
	}
	if _, err := file.Seek(offset, io.SeekStart); err != nil {
		file.Close()
		return nil, err
	}
	return file, nil
}

func fs404(name string) error { return &os.PathError{Op: "open", Path: name, Err: os.ErrNotExist} }

// fileIndex is how the names of a snapshot's files begin.
func fileIndex(index uint64) string { return fmt.Sprintf("%020d", index) }

// unwrap splits a service's snapshot into the members' addresses and the state.
func unwrap(b []byte) (book, []byte, error) {
	r := wire.Reader{B: b}
	addresses := book{}
	if encoded := r.Bytes(); r.Bad || !addresses.add(encoded) {
		return nil, nil, fmt.Errorf("%w: a snapshot is corrupt", ErrCorrupt)
	}
	return addresses, r.B, nil
}

func appendNumber(b []byte, number uint64) []byte { return binary.AppendUvarint(b, number) }
