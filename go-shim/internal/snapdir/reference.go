package snapdir

import (
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"io/fs"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"

	"pontoon.dev/go-shim/internal/wire"
)

// The suffixes of the names in a Dir. Each name begins with the snapshot's index.
const (
	complete    = ".snapshot"
	partial     = ".part"
	downloading = complete + partial
	writing     = "-own" + partial

	indexDigits = 20
)

// Reference identifies a snapshot file. The log stores it in place of the state.
type Reference struct {
	Name   string
	Size   uint64
	Digest []byte // SHA-256
}

// Name returns the name of a snapshot file. It includes a part of the digest, because two servers
// may write the same state as different bytes.
func Name(index uint64, digest []byte) string {
	return fmt.Sprintf("%s-%x%s", prefix(index), digest[:8], complete)
}

func prefix(index uint64) string { return fmt.Sprintf("%0*d", indexDigits, index) }

// IsName reports whether name is that of a complete snapshot file, without a directory.
func IsName(name string) bool {
	return strings.HasSuffix(name, complete) && filepath.Base(name) == name
}

// Encode returns the stored form of the reference.
func (r *Reference) Encode() []byte {
	return append(binary.AppendUvarint(wire.Append(nil, r.Name), r.Size), r.Digest...)
}

// Decode reads what Encode wrote. It returns nil for any other input.
func Decode(b []byte) *Reference {
	r := wire.Reader{B: b}
	ref := &Reference{Name: string(r.Bytes()), Size: r.Uvarint(), Digest: r.B}
	if r.Bad || len(ref.Digest) != sha256.Size || !IsName(ref.Name) {
		return nil
	}
	return ref
}

// File is a snapshot file in a Dir, complete or not.
type File struct {
	Index uint64
	// Name is the name of the complete file, also while it is being downloaded. It is empty while the
	// node writes the file itself.
	Name string

	entry string // the actual name
}

// ownName matches the names that a node gives to its files.
var ownName = regexp.MustCompile(`^\d{20}-(own\.part|[0-9a-f]{1,16}\.snapshot(\.part)?)$`)

// IsOwn reports whether a node may have written an entry of its directory. Others are never removed or renamed.
func IsOwn(entry fs.DirEntry) bool { return !entry.IsDir() && ownName.MatchString(entry.Name()) }

// parse returns false for a file that is not a snapshot.
func parse(entry string) (File, bool) {
	index, err := strconv.ParseUint(entry[:min(len(entry), indexDigits)], 10, 64)
	switch {
	case err != nil:
		return File{}, false
	case strings.HasSuffix(entry, complete), strings.HasSuffix(entry, downloading):
		return File{index, strings.TrimSuffix(entry, partial), entry}, true
	}
	return File{Index: index, entry: entry}, strings.HasSuffix(entry, writing)
}
