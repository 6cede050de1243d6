package storageinfo

import (
	"testing"
	"testing/synctest"
	"time"
)

func TestAcquireWaitsForALastWriteButNotForever(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var lock Lock
		if !lock.Acquire() || lock.Acquire() {
			t.Fatal("the lock does not have exactly one holder")
		}
		lock.Stop()
		if lock.Acquire() {
			t.Fatal("the lock was taken during a write")
		}
		time.AfterFunc(time.Second, lock.Finish)
		if !lock.Acquire() {
			t.Fatal("the lock was not taken after the write")
		}
		lock.Release()
		if !lock.Acquire() {
			t.Error("the lock was not released")
		}
	})
}
