package raft

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"os"
	"time"

	"pontoon.dev/go-shim/internal/core"
	"pontoon.dev/go-shim/internal/wire"
)

// introduction is the first byte of a request that announces a snapshot file. The sender's
// address follows, because the receiver may know only earlier members. Other requests begin with
// their version.
const introduction = wire.Announcement

func introduce(address string, request []byte) []byte {
	return append(wire.Append([]byte{introduction}, address), request...)
}

// introduced splits a request into the sender's address, if it has one, and the core's message.
func introduced(request []byte) (address string, isFile bool, message []byte) {
	if len(request) == 0 || request[0] != introduction {
		return "", false, request
	}
	r := wire.Reader{B: request[1:]}
	return string(r.Bytes()), true, r.B
}

// fetch downloads the snapshot that a leader's request announces. It resumes an earlier attempt.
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
	var version uint64
	err = n.locked(func(r *replica) error {
		r.retain() // Close waits for the download
		r.snapshots.announced = info.Index
		version = r.addresses.learn(addresses, info.From, address)
		r.schedule()
		return nil
	})
	if err != nil {
		return err
	}
	defer n.release()
	// The transport needs the sender's address, and gets it from the writer.
	err = n.await(context.Background(), func(r *replica) (bool, error) { return r.addresses.published >= version, nil })
	if err != nil {
		return err
	}
	return n.fetchFile(info.From, info.Index, ref)
}

// fetchFile downloads a snapshot file, unless an intact copy exists.
func (n *Node) fetchFile(from, index uint64, ref *reference) error {
	if n.verifyFile(index, ref.name) == nil {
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
		return fmt.Errorf("raft: snapshot %s from server %d is corrupt", ref.name, from)
	}
	return to.finish(ref.name)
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

// delayAfterFailedFetch logs why a snapshot did not arrive, once, and waits for an election
// timeout. The leader announces the snapshot again as soon as it learns of the failure.
func (n *Node) delayAfterFailedFetch(err error) {
	_ = n.locked(func(r *replica) error { // a stopped node has nothing to report
		if r.snapshots.fetchFailure == nil {
			r.logLater(slog.LevelWarn, "raft: fetching a snapshot from the leader failed", "error", err)
		}
		r.snapshots.fetchFailure = err
		return nil
	})
	timer := time.NewTimer(n.replica.electionTimeout)
	defer timer.Stop()
	select {
	case <-timer.C:
	case <-n.replica.done:
	}
}
