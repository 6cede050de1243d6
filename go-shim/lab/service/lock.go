package service

import (
	"math/rand/v2"
	"strconv"
	"time"
)

// Lock is one client's handle to a distributed lock that is stored under a key of a versioned
// key/value service. The key's value is "" while the lock is free. Otherwise it is a random token
// that identifies the current acquisition.
type Lock struct {
	get func() (value string, version uint64)
	put func(value string, version uint64) (done bool)

	holder  string // belongs, with version, to who holds the lock
	version uint64 // that of the value
}

// NewLock returns a Lock that accesses its key through two functions. The first reads the key's
// value and version, which are "" and 0 if the key was never written. The second replaces the value
// if the key still has the given version, and returns true only if that write is known to have
// succeeded.
func NewLock(get func() (string, uint64), put func(string, uint64) bool) *Lock {
	return &Lock{get: get, put: put}
}

// Acquire waits until the lock is free, and takes it.
func (l *Lock) Acquire() {
	// Not much longer than it takes to ask; most locks are held for some operations.
	const pause = 10 * time.Millisecond
	name := strconv.FormatUint(rand.Uint64(), 36)
	for {
		value, version := l.get()
		if value == "" && l.put(name, version) {
			value, version = name, version+1
		}
		switch value {
		case name: // or an earlier put was done, and nobody could tell
			l.holder, l.version = name, version
			return
		case "": // another client was faster, or else the next get shows the name
		default:
			time.Sleep(pause)
		}
	}
}

// Release frees the lock. If the outcome of its write is unknown, it reads the key before it
// retries, so that it never frees a lock that another client has acquired meanwhile.
func (l *Lock) Release() {
	name, version := l.holder, l.version
	for value := name; value == name && !l.put("", version); {
		value, version = l.get()
	}
}
