package raft

import (
	"bytes"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"fmt"
	"hash"
	"hash/crc32"
	"io"
	"math"
	"time"
)

// A backup is a header, the state, and the SHA-256 of the state. The header is backupMagic, the
// version, the five numbers of BackupInfo, and a CRC-32C of all that. docs/reference/formats.md has the offsets.
const (
	backupMagic       = "pontoon-backup\r\n"
	backupVersion     = 1
	backupHeaderBytes = len(backupMagic) + 4 + 5*8 + 4
)

// ErrBadBackup is returned for a stream that is not a backup, or is truncated or corrupt.
var ErrBadBackup = errors.New("raft: invalid backup")

// BackupInfo describes a backup.
type BackupInfo struct {
	// Index and Term are those of the last log entry that the backup includes. A cluster that is
	// restored from the backup continues with higher indexes and terms.
	Index, Term uint64
	// Cluster is the ID of the cluster that the backup came from, or 0 if it had none yet.
	Cluster uint64
	// Time is when the backup began, in whole milliseconds.
	Time time.Time
	// StateBytes is the length in bytes of the state machine's serialized state in the backup.
	StateBytes int64
}

// isValid also leaves room for the entries and terms that follow a restore.
func (info *BackupInfo) isValid() bool {
	return info.Index > 0 && info.Index <= math.MaxInt64 && info.Term > 0 && info.Term <= math.MaxInt64 && info.StateBytes >= 0
}

func headerChecksum(header []byte) uint32 {
	return crc32.Checksum(header, crc32.MakeTable(crc32.Castagnoli))
}

// WriteBackup writes a backup of a state machine to w, in the format that Restore reads. It copies
// info.StateBytes bytes from state. It is for a service without Config.SnapshotDir; other services
// call Node.Backup.
//
// Call Node.Read first, so that the state machine is up to date, and then serialize it as for
// Node.Snapshot. Set info.Index and info.Term to those of the last Entry or Snapshot that the FSM got.
// A later term works too, but makes the backup look newer than it is.
// If log files have vanished, Read may wait for them: leave it out, and the backup can be stale.
func WriteBackup(w io.Writer, info BackupInfo, state io.Reader) error {
	return writeBackup(w, info, state, func([]byte) error { return nil })
}

// writeBackup completes the backup only if verify accepts the SHA-256 of the state.
func writeBackup(w io.Writer, info BackupInfo, state io.Reader, verify func(digest []byte) error) error {
	if !info.isValid() {
		return fmt.Errorf("%w: index %d, term %d or length %d is out of range", ErrBadBackup, info.Index, info.Term, info.StateBytes)
	}
	header := binary.LittleEndian.AppendUint32([]byte(backupMagic), backupVersion)
	for _, number := range []uint64{info.Index, info.Term, info.Cluster, uint64(info.Time.UnixMilli()), uint64(info.StateBytes)} {
		header = binary.LittleEndian.AppendUint64(header, number)
	}
	if _, err := w.Write(binary.LittleEndian.AppendUint32(header, headerChecksum(header))); err != nil {
		return fmt.Errorf("raft: writing the backup: %w", err)
	}
	digest := sha256.New()
	if n, err := io.CopyN(io.MultiWriter(w, digest), state, info.StateBytes); err != nil {
		return fmt.Errorf("raft: writing the backup, after %d of %d bytes of state: %w", n, info.StateBytes, err)
	}
	if err := verify(digest.Sum(nil)); err != nil {
		return err
	}
	if _, err := w.Write(digest.Sum(nil)); err != nil {
		return fmt.Errorf("raft: writing the backup: %w", err)
	}
	return nil
}

// BackupReader is an io.Reader for the state machine's serialized state inside a backup. The
// checksum is at the end, so the bytes are known to be intact only when Read has returned io.EOF.
type BackupReader struct {
	// Info is the backup's header. OpenBackup has already verified its checksum.
	Info BackupInfo

	source io.Reader
	left   int64 // bytes of state
	digest hash.Hash
	err    error
}

// OpenBackup reads the header of a backup from r, and returns a reader for the state that follows.
// It returns ErrVersion if a later version of Pontoon wrote the backup in a newer format,
// ErrBadBackup if the header is invalid, or the error from reading r.
func OpenBackup(r io.Reader) (*BackupReader, error) {
	header := make([]byte, backupHeaderBytes)
	n, err := io.ReadFull(r, header)
	if string(header[:2]) == "\x1f\x8b" {
		return nil, fmt.Errorf("%w: it is compressed with gzip: decompress it first, as with gunzip", ErrBadBackup)
	}
	if known := min(n, len(backupMagic)); string(header[:known]) != backupMagic[:known] {
		return nil, fmt.Errorf("%w: it does not begin with %q", ErrBadBackup, backupMagic)
	}
	if err != nil {
		return nil, backupReadError(err, fmt.Sprintf("after %d bytes, in the header", n))
	}
	fields := header[len(backupMagic):]
	version := binary.LittleEndian.Uint32(fields)
	number := func(i int) uint64 { return binary.LittleEndian.Uint64(fields[4+8*i:]) }
	info := BackupInfo{Index: number(0), Term: number(1), Cluster: number(2), Time: time.UnixMilli(int64(number(3))).UTC(), StateBytes: int64(number(4))}
	switch end := len(header) - 4; {
	case headerChecksum(header[:end]) != binary.LittleEndian.Uint32(header[end:]):
		return nil, fmt.Errorf("%w: the header does not match its checksum", ErrBadBackup)
	case version > backupVersion:
		return nil, fmt.Errorf("%w: the backup has format %d, and this build reads format %d: use a later build", ErrVersion, version, backupVersion)
	case version == 0 || !info.isValid():
		return nil, fmt.Errorf("%w: the header has a value that is out of range", ErrBadBackup)
	}
	return &BackupReader{Info: info, source: r, left: info.StateBytes, digest: sha256.New()}, nil
}

// Read implements io.Reader. It returns io.EOF only if the backup is intact and nothing follows it.
func (b *BackupReader) Read(p []byte) (int, error) {
	if b.err == nil && b.left == 0 {
		b.err = b.finish()
	}
	if b.err != nil {
		return 0, b.err
	}
	n, err := b.source.Read(p[:min(int64(len(p)), b.left)])
	b.digest.Write(p[:n])
	b.left -= int64(n)
	if err != nil {
		b.err = backupReadError(err, fmt.Sprintf("after %d of %d bytes of state", b.Info.StateBytes-b.left, b.Info.StateBytes))
	}
	return n, b.err
}

// finish verifies what follows the state, and returns io.EOF if it is right.
func (b *BackupReader) finish() error {
	rest, err := io.ReadAll(io.LimitReader(b.source, sha256.Size+1))
	if err == nil && len(rest) < sha256.Size {
		err = io.EOF
	}
	switch {
	case err != nil:
		return backupReadError(err, "in the final checksum")
	case !bytes.Equal(rest[:sha256.Size], b.digest.Sum(nil)):
		return fmt.Errorf("%w: the state does not match its checksum", ErrBadBackup)
	case len(rest) > sha256.Size:
		return fmt.Errorf("%w: more bytes follow its end", ErrBadBackup)
	}
	return io.EOF
}

func backupReadError(err error, where string) error {
	if err == io.EOF || err == io.ErrUnexpectedEOF {
		return fmt.Errorf("%w: it is truncated %s", ErrBadBackup, where)
	}
	return fmt.Errorf("raft: reading the backup, %s: %w", where, err)
}

// CheckBackup reads a whole backup and verifies it. The errors are the same as for OpenBackup.
func CheckBackup(r io.Reader) (BackupInfo, error) {
	backup, err := OpenBackup(r)
	if err != nil {
		return BackupInfo{}, err
	}
	if _, err := io.Copy(io.Discard, backup); err != nil {
		return BackupInfo{}, err
	}
	return backup.Info, nil
}
