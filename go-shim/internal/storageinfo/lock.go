package storageinfo

import (
	"reflect"
	"sync"
	"time"
)

// lastWriteWait is how long Acquire waits for the last write of a holder that has stopped.
const lastWriteWait = 10 * time.Second

// Lock keeps a second writer, such as another node, away from one server's storage. The zero value is free.
// A nil Lock belongs to a storage that has none, and is always free.
type Lock struct {
	mu       sync.Mutex
	isActive bool          // the holder has not stopped, or Acquire is waiting
	finished chan struct{} // closed and cleared when the holder's last write has ended

	value any // the storage, if this Lock is in valueLocks
	users int // guarded by valueLocks
}

// valueLocks has the locks of the storages that have none of their own, for as long as they are in use.
var valueLocks = struct {
	sync.Mutex
	of map[any]*Lock
}{of: map[any]*Lock{}}

// LockOf returns the Lock that all storages equal to this one share. The caller must call Acquire on it once.
// It is nil if equality does not identify a storage: the value cannot be compared, or its type has no size.
func LockOf(storage any) *Lock {
	value := reflect.ValueOf(storage)
	if target := reflect.Indirect(value); !value.Comparable() || !target.IsValid() || target.Type().Size() == 0 {
		return nil
	}
	valueLocks.Lock()
	defer valueLocks.Unlock()
	if valueLocks.of[storage] == nil {
		valueLocks.of[storage] = &Lock{value: storage}
	}
	l := valueLocks.of[storage]
	l.users++
	return l
}

// endUse lets the storage of LockOf be freed after its last user.
func (l *Lock) endUse() {
	valueLocks.Lock()
	defer valueLocks.Unlock()
	if l.users--; l.users == 0 {
		delete(valueLocks.of, l.value)
	}
}

// Acquire reports whether it has taken the lock. It waits for a holder that has stopped, and is finishing a write.
func (l *Lock) Acquire() bool {
	if l == nil {
		return true
	}
	l.mu.Lock()
	wasActive, finished := l.isActive, l.finished
	l.isActive = true
	l.mu.Unlock()
	if wasActive {
		l.endUse()
		return false
	}
	if finished != nil {
		select {
		case <-finished:
		case <-time.After(lastWriteWait):
			l.Stop()
			l.endUse()
			return false
		}
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.finished = make(chan struct{})
	return true
}

// Stop announces that the holder begins no further write. The holder calls it once, and then calls Finish.
func (l *Lock) Stop() {
	if l != nil {
		l.mu.Lock()
		defer l.mu.Unlock()
		l.isActive = false
	}
}

// Finish frees the lock after Stop, when the holder's last write has ended.
func (l *Lock) Finish() {
	if l != nil {
		l.mu.Lock()
		defer l.mu.Unlock()
		close(l.finished)
		l.finished = nil
		l.endUse()
	}
}

// Release frees the lock of a holder that is not writing.
func (l *Lock) Release() {
	l.Stop()
	l.Finish()
}
