package transport

import (
	"errors"
	"fmt"
	"time"

	"pontoon.dev/go-shim/internal/transporterr"
)

// versions is the range of protocol versions that a server works with. README.md lists them.
type versions struct{ oldest, newest uint32 }

// ownVersions are the versions of this release. A change that the last release cannot ignore raises newest.
var ownVersions = versions{oldest: 0, newest: 1}

// encode returns the value for the group field of a handshake for requests, and of the first reply to it.
func (v versions) encode() uint64 { return uint64(v.oldest)<<32 | uint64(v.newest) }

func decodeVersions(field uint64) versions {
	return versions{oldest: uint32(field >> 32), newest: uint32(field)}
}

var (
	// errOldRelease is a connection whose first frame has no check of its length. A release before 0.2.0 adds that
	// check to its replies only if the handshake asks for it.
	errOldRelease = fmt.Errorf("transport: the other server runs a release before 0.2.0: %w", transporterr.ErrUpgrade)
	errVersions   = errors.New("transport: the other server's release cannot work with this one")
)

// check returns an error unless the two ranges have a version in common.
func (v versions) check(other versions) error {
	if max(v.oldest, other.oldest) <= min(v.newest, other.newest) {
		return nil
	}
	return fmt.Errorf("%w (it speaks the protocol versions %d to %d, and this one %d to %d): %w",
		errVersions, other.oldest, other.newest, v.oldest, v.newest, transporterr.ErrUpgrade)
}

// checkFirstReply takes the result of reading a connection's first frame, and returns why that connection must end.
func (r *remote) checkFirstReply(first frame, err error) error {
	if err == errOldRelease {
		r.isOldRelease.Store(true)
	}
	if err != nil {
		return err
	}
	r.isOldRelease.Store(false)
	return ownVersions.check(decodeVersions(first.group))
}

// callBackTimeout is how long the first request of a releaseCheck waits for the sender's reply.
const callBackTimeout = time.Second

// releaseCheck keeps out the requests of a release before 0.2.0. Its handshake and its requests look like the ones
// from 0.2.0, so only its replies on a connection in the other direction identify it.
type releaseCheck struct {
	transport *TCP
	hello     greeting
	back      *remote // nil until the sender's address is known
}

// admit returns an error if a request for a group must not be handled.
func (c *releaseCheck) admit(group uint64) error {
	if decodeVersions(c.hello.group).newest > 0 {
		return nil
	}
	if c.back == nil {
		c.back = c.transport.callBack(c.hello.from, group)
	}
	if c.back != nil && c.back.isOldRelease.Load() {
		return errOldRelease
	}
	return nil
}

// callBack sends a request to a member of a group, and waits for the outcome. It returns nil if it has no address.
func (t *TCP) callBack(id, group uint64) *remote {
	r := t.memberOf(id, group)
	if r == nil {
		return nil
	}
	ended := make(chan struct{})
	r.short.send(pingGroup, nil, func([]byte, error) { close(ended) })
	select {
	case <-ended:
	case <-time.After(callBackTimeout):
	}
	return r
}

func (t *TCP) memberOf(id, group uint64) *remote {
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, r := range t.remotes {
		if r.id == id && r.groups[group] > 0 {
			return r
		}
	}
	return nil
}
