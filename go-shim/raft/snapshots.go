package raft

import (
	"bufio"
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"fmt"
	"hash"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"pontoon.dev/go-shim/internal/core"
	"pontoon.dev/go-shim/internal/wire"
)

// Saver is an FSM whose snapshots are files: Config.SnapshotDir asks for one.
type Saver interface {
	FSM
	// Save returns a function that writes the state as it is now. The node calls Save
	// between two calls of Apply, when the log has grown to Config.SnapshotBytes or
	// TakeSnapshot asks for it. Save never overlaps another call of the FSM, but it may come
	// from another goroutine. The function runs in its own goroutine, while Apply goes on.
	Save() (write func(w io.Writer) error, err error)
}

// Fetcher is a Transport that brings snapshots from other servers.
type Fetcher interface {
	// FetchSnapshot opens what server from has under this name, from offset on. The
	// other server is asked by OpenSnapshot. Such a Transport calls done of Send also for
	// requests that are lost: only then the leader announces a snapshot again.
	FetchSnapshot(ctx context.Context, from uint64, name string, offset int64) (io.ReadCloser, error)
}

// files keeps the snapshots of a node as files, of which the log has references.
type files struct {
	folder string
	own    *os.File // the folder, open and locked
	// Guarded by the node's mu.
	saving    bool        // a snapshot file is being written
	taken     uint64      // index of the latest snapshot that this node wrote
	stored    uint64      // index of the latest snapshot that this node saved to storage
	requested uint64      // TakeSnapshot waits for a snapshot that includes this index
	announced uint64      // index of the latest snapshot that this node had to fetch
	failure   error       // why the latest snapshot failed; nil after a success
	pause     *time.Timer // runs for snapshotPause after a failure; nil otherwise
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
var errForm = fmt.Errorf("%w: a snapshot was made with another setting of SnapshotDir: all servers of a cluster have one at all times, or none", ErrConfig)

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

func (n *Node) save(index uint64, write func(w io.Writer) error) error {
	to, err := n.files.create(fileIndex(index) + unfinished)
	if err != nil {
		return err
	}
	defer os.Remove(to.file.Name()) // it has another name once it is finished
	defer to.file.Close()
	_, stop := n.whileOpen(to.file)
	defer stop()
	err = write(to)
	if err = errors.Join(err, to.Flush()); err != nil {
		return err
	}
	ref := &reference{size: to.size, digest: to.digest.Sum(nil)}
	ref.name = fmt.Sprintf(snapshotName, index, ref.digest[:8])
	if err := to.finish(ref.name); err != nil {
		return err
	}
	n.mu.Lock()
	n.stats.Snapshots++
	n.mu.Unlock()
	err = n.snapshot(index, ref.encode())
	if errors.Is(err, ErrOutOfRange) { // a leader's snapshot was newer
		return nil
	}
	return err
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
	n, err := f.w.file.Write(b)
	f.w.digest.Write(b[:n])
	f.w.size += uint64(n)
	return n, err
}

// finish makes the file durable under this name. Everything is flushed.
func (w *writer) finish(name string) error {
	if err := w.file.Truncate(int64(w.size)); err != nil {
		return err
	}
	if err := w.file.Sync(); err != nil {
		return err
	}
	path := filepath.Dir(w.file.Name())
	if err := os.Rename(w.file.Name(), filepath.Join(path, name)); err != nil {
		return err
	}
	folder, err := os.Open(path)
	if err != nil {
		return err
	}
	defer folder.Close()
	return folder.Sync()
}

// OpenSnapshot opens a snapshot of this server for another one, from offset on. It is for
// the Transport.
func (n *Node) OpenSnapshot(name string, offset int64) (io.ReadCloser, error) {
	if n.files == nil || filepath.Base(name) != name || strings.HasSuffix(name, partial) {
		return nil, fs404(name)
	}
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

// introduction begins a request that announces a snapshot, and the sender's address follows:
// the receiver fetches the file from there, and may know only the members of earlier days.
// Other requests begin with their version.
const introduction = 0xff

func introduce(address string, request []byte) []byte {
	return append(wire.Append([]byte{introduction}, address), request...)
}

// introduced takes the address off again. Only a snapshot that is a file has one.
func introduced(request []byte) (address string, isFile bool, message []byte) {
	if len(request) == 0 || request[0] != introduction {
		return "", false, request
	}
	r := wire.Reader{B: request[1:]}
	return string(r.Bytes()), true, r.B
}

// fetch brings the state of the snapshot that a leader's request announces. What an
// earlier attempt has brought is kept.
func (n *Node) fetch(request []byte, address string) error {
	encoded, err := core.SnapshotReference(request)
	if err != nil {
		return err
	}
	info, err := core.Describe(request)
	if err != nil {
		return err
	}
	addresses, state, err := unwrap(encoded)
	if err != nil {
		return err
	}
	ref, err := decodeReference(state)
	if err != nil {
		return err
	}
	n.mu.Lock()
	if n.err != nil {
		defer n.mu.Unlock()
		return n.err
	}
	n.users++ // Close waits
	n.files.announced = info.Index
	if len(n.addresses) == 0 {
		n.addresses = addresses
	}
	if address != "" {
		n.addresses[info.From] = address
	}
	n.tellAddresses()
	n.mu.Unlock()
	err = n.fetchFile(info.From, ref)
	n.mu.Lock()
	defer n.mu.Unlock()
	n.leave()
	return err
}

// fetchFile brings a snapshot's file, unless it is here.
func (n *Node) fetchFile(from uint64, ref *reference) error {
	if _, err := os.Stat(filepath.Join(n.files.folder, ref.name)); err == nil {
		return nil
	}
	to, err := n.files.create(ref.name + partial)
	if err != nil {
		return err
	}
	defer to.file.Close()
	ctx, stop := n.whileOpen(to.file)
	defer stop()
	had, err := io.Copy(to.digest, io.LimitReader(to.file, int64(ref.size)))
	if err != nil {
		return err
	}
	to.size = uint64(had)
	if err := n.download(ctx, from, ref, to); err != nil {
		return err
	}
	if to.size != ref.size || !bytes.Equal(to.digest.Sum(nil), ref.digest) {
		os.Remove(to.file.Name())
		return fmt.Errorf("raft: snapshot %s of server %d arrived damaged", ref.name, from)
	}
	return to.finish(ref.name)
}

// notFetched says why there is no snapshot. The leader announces it again as soon as it
// hears of that, so it does not hear at once.
func (n *Node) notFetched(err error) {
	n.mu.Lock()
	id := n.last.ID
	n.mu.Unlock()
	if n.ended() {
		return
	}
	n.logger.Warn("raft: no snapshot from the leader", "id", id, "error", err)
	select {
	case <-time.After(n.patience):
	case <-n.done:
	}
}

func (n *Node) download(ctx context.Context, from uint64, ref *reference, to *writer) error {
	if to.size == ref.size {
		return nil
	}
	source, err := n.transport.(Fetcher).FetchSnapshot(ctx, from, ref.name, int64(to.size))
	if err != nil {
		return err
	}
	defer source.Close()
	defer context.AfterFunc(ctx, func() { source.Close() })()
	_, err = io.Copy(to, io.LimitReader(source, int64(ref.size-to.size)))
	return errors.Join(err, to.Flush())
}

// fileIndex is how the names of a snapshot's files begin.
func fileIndex(index uint64) string { return fmt.Sprintf("%020d", index) }

// clean removes the snapshots that nobody needs: the log refers to the one up to index. The
// applier may be about to open an older one, but none of what is applied. A server that is being
// sent an older one, and is heard, still needs that. mu is held.
func (n *Node) clean(index uint64) {
	n.files.stored, n.files.failure = index, nil
	peers, err := n.core.Peers()
	if err != nil {
		return
	}
	end := fileIndex(min(index, n.applied+1))
	var sending []string
	for _, peer := range peers {
		if peer.Mode == core.Snapshots && peer.Active {
			sending = append(sending, fileIndex(peer.Next-1))
		}
	}
	n.users++
	go func() { // a large file takes a while to go
		entries, _ := os.ReadDir(n.files.folder)
		for _, entry := range entries {
			old := entry.Name()
			isSent := slices.ContainsFunc(sending, func(index string) bool { return strings.HasPrefix(old, index) })
			if strings.Contains(old, ".snapshot") && old < end && !isSent {
				os.Remove(filepath.Join(n.files.folder, old))
			}
		}
		n.mu.Lock()
		defer n.mu.Unlock()
		n.leave()
	}()
}

// wrap puts the members' addresses before what the service gave. mu is held.
func (n *Node) wrap(data []byte) []byte {
	if !n.wraps {
		return data
	}
	return append(wire.Append(nil, n.addresses.encode()), data...)
}

// adopt takes over what is the node's own in a snapshot that the FSM has already. mu is held.
func (n *Node) adopt(s *core.Snapshot) (err error) {
	if n.applied = s.Index; n.wraps && s.Index > 0 {
		n.addresses, _, err = unwrap(s.Data)
		n.tellAddresses()
	}
	return err
}

// restored is what the FSM is given of a snapshot that the core has.
func (n *Node) restored(s *core.Snapshot) (Snapshot, error) {
	snapshot := Snapshot{Index: s.Index, Term: s.Term, Data: s.Data}
	if n.wraps {
		addresses, data, err := unwrap(s.Data)
		if err != nil {
			return snapshot, err
		}
		snapshot.Data = data
		n.mu.Lock()
		n.addresses = addresses
		n.forgetProposed(s.Index)
		n.tellAddresses()
		n.mu.Unlock()
	}
	if n.files == nil {
		snapshot.Data = clone(snapshot.Data)
		return snapshot, nil
	}
	file, err := openChecked(n.files.folder, snapshot.Data)
	if err != nil {
		return snapshot, err
	}
	snapshot.Data, snapshot.State = nil, file
	return snapshot, nil
}

// unwrap takes the addresses off again.
func unwrap(b []byte) (book, []byte, error) {
	r := wire.Reader{B: b}
	addresses := book{}
	if encoded := r.Bytes(); r.Bad || !addresses.add(encoded) {
		return nil, nil, fmt.Errorf("%w: a snapshot is damaged", ErrCorrupt)
	}
	return addresses, r.B, nil
}

func appendNumber(b []byte, number uint64) []byte { return binary.AppendUvarint(b, number) }
