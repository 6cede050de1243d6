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

func TestLockOfForgetsAStorageAfterItsLastUser(t *testing.T) {
	storage := new(int)
	first := LockOf(storage)
	if !first.Acquire() || LockOf(storage).Acquire() {
		t.Fatal("the lock does not have exactly one holder")
	}
	first.Release()
	if len(valueLocks.of) > 0 {
		t.Error("the storage cannot be freed")
	}
}

func TestLockOfIsNilIfEqualityIdentifiesNoStorage(t *testing.T) {
	for _, storage := range []any{nil, (*int)(nil), struct{}{}, &struct{}{}, map[int]int{}, struct{ inner any }{[]int{}}} {
		if LockOf(storage) != nil {
			t.Errorf("a %T has a lock", storage)
		}
	}
}
