package storage

import (
	"errors"
	"os"
	"sync"
	"sync/atomic"
	"time"

	"pontoon.dev/go-shim/internal/core"
)

// upkeep is the work on a Disk's files that all its groups ask for. Most of their calls are skipped.
type upkeep struct {
	mu      sync.Mutex // held during that work
	shrunk  time.Time
	retired time.Time
	corrupt error // why a start would fail

	hasNewSnapshot atomic.Bool // since the latest attempt to retire files; it may have replaced the corrupt data

	protecting     sync.Mutex
	protectedUntil time.Time
}

// CheckFilesNow implements storageinfo.Log.
func (l groupLog) CheckFilesNow() error { return l.disk.store.CheckFiles() }

// Shrink implements storageinfo.Log.
func (l groupLog) Shrink() (freed uint64, err error) {
	u := &l.disk.upkeep
	u.mu.Lock()
	defer u.mu.Unlock()
	if time.Since(u.shrunk) < checkPause {
		return 0, nil
	}
	before := fileBytes(l.Dir())
	err = l.disk.store.Shrink()
	u.shrunk = time.Now()
	return before - min(before, fileBytes(l.Dir())), err
}

func fileBytes(dir string) (bytes uint64) {
	entries, _ := os.ReadDir(dir) // CheckFiles reports a missing directory
	for _, entry := range entries {
		if info, err := entry.Info(); err == nil {
			bytes += uint64(info.Size())
		}
	}
	return bytes
}

// Protect implements storageinfo.Log.
func (l groupLog) Protect(duration time.Duration) {
	u := &l.disk.upkeep
	u.protecting.Lock()
	defer u.protecting.Unlock()
	if until := time.Now().Add(duration); until.After(u.protectedUntil) {
		u.protectedUntil = until
	}
}

// IsProtected implements storageinfo.Log.
func (l groupLog) IsProtected() bool {
	u := &l.disk.upkeep
	u.protecting.Lock()
	defer u.protecting.Unlock()
	return time.Now().Before(u.protectedUntil)
}

// RetireCorruptFiles implements storageinfo.Log.
func (l groupLog) RetireCorruptFiles() error {
	u := &l.disk.upkeep
	u.mu.Lock()
	defer u.mu.Unlock()
	hasNewSnapshot := u.hasNewSnapshot.Swap(false)
	isDue := time.Since(u.retired) >= checkPause || (hasNewSnapshot && u.corrupt != nil)
	if isDue {
		u.corrupt = nil
		err := l.disk.store.RetireCorruptFiles()
		if errors.Is(err, core.ErrDecode) || errors.Is(err, core.ErrStorage) {
			u.corrupt = openError(err)
		}
		u.retired = time.Now()
	}
	return u.corrupt
}

// noteFailedRead makes the next RetireCorruptFiles report corruption, even if it is skipped.
func (u *upkeep) noteFailedRead(err error) {
	if errors.Is(err, ErrDamaged) {
		u.mu.Lock()
		defer u.mu.Unlock()
		u.corrupt = err
	}
}
