package transport

import (
	"errors"
	"fmt"

	"pontoon.dev/go-shim/internal/transporterr"
)

// versions is the range of protocol versions that a server works with. README.md lists them.
type versions struct{ oldest, newest uint32 }

// ownVersions are the versions of this release. A change that the last release cannot ignore raises newest.
var ownVersions = versions{oldest: 1, newest: 1}

// encode returns the value for the group field of a handshake for requests, and of the first reply to it.
func (v versions) encode() uint64 { return uint64(v.oldest)<<32 | uint64(v.newest) }

func decodeVersions(field uint64) versions {
	return versions{oldest: uint32(field >> 32), newest: uint32(field)}
}

var errVersions = errors.New("transport: the other server's release cannot work with this one")

// check returns an error unless the two ranges have a version in common.
func (v versions) check(other versions) error {
	if max(v.oldest, other.oldest) <= min(v.newest, other.newest) {
		return nil
	}
	return fmt.Errorf("%w (it speaks the protocol versions %d to %d, and this one %d to %d): %w",
		errVersions, other.oldest, other.newest, v.oldest, v.newest, transporterr.ErrUpgrade)
}
