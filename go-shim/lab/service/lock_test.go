package service

import (
	"math/rand/v2"
	"sync"
	"testing"
	"testing/synctest"
	"time"
)

// register is a value with versions. Of some puts nobody learns that they were done.
type register struct {
	mu      sync.Mutex
	value   string
	version uint64
}

func (r *register) get() (string, uint64) {
	time.Sleep(time.Duration(rand.IntN(3)) * time.Millisecond)
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.value, r.version
}

func (r *register) put(value string, version uint64) (done bool) {
	r.mu.Lock()
	if done = r.version == version; done {
		r.value, r.version = value, version+1
	}
	r.mu.Unlock()
	// Others go on while the answer is on its way.
	time.Sleep(time.Duration(rand.IntN(50)) * time.Millisecond)
	return done && rand.IntN(2) == 0
}

// One client holds the lock at a time, and each gets it as often as it wants. Two
// goroutines may share the access to it.
func TestLock(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var r register
		var clients sync.WaitGroup
		inside := 0 // the lock guards it
		for range 5 {
			lock := NewLock(r.get, r.put)
			for range 2 {
				clients.Go(func() {
					for range 100 {
						lock.Acquire()
						if inside++; inside != 1 {
							t.Errorf("%d clients hold the lock", inside)
						}
						time.Sleep(time.Millisecond)
						inside--
						lock.Release()
					}
				})
			}
		}
		clients.Wait()
		if r.value != "" {
			t.Errorf("%q holds the lock in the end", r.value)
		}
	})
}
