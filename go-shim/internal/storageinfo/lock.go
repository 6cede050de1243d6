package storageinfo

import (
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
		return false
	}
	if finished != nil {
		select {
		case <-finished:
		case <-time.After(lastWriteWait):
			l.Stop()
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
	}
}

// Release frees the lock of a holder that is not writing.
func (l *Lock) Release() {
	l.Stop()
	l.Finish()
}
