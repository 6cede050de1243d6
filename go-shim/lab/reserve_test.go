package lab

import (
	"runtime"
	"testing"
	"testing/synctest"
	"time"
)

// forgetful is a persister that keeps nothing on the heap.
type forgetful struct{ slots }

func (*forgetful) Save(state, snapshot []byte) {}

func liveHeap() int {
	runtime.GC()
	runtime.GC() // for pools
	var memory runtime.MemStats
	runtime.ReadMemStats(&memory)
	return int(memory.HeapAlloc)
}

func TestHeapReserveFollowsTheStateAndEndsWithKill(t *testing.T) {
	const commands, commandBytes = 64, 64 << 10
	const logBytes, keptBytes, tolerance = commands * commandBytes, 2 << 20, 1 << 20
	synctest.Test(t, func(t *testing.T) {
		before := liveHeap()
		expect := func(when string, want int) {
			t.Helper()
			time.Sleep(5 * time.Second)
			if got := liveHeap() - before; got < want-tolerance || got > want+tolerance {
				t.Errorf("%s: the heap has grown by %d bytes, want about %d", when, got, want)
			}
		}
		rf := Make(Options{
			Servers: 1, Persister: &forgetful{}, PersisterCopies: true,
			Call:    func(int, string, []byte, *[]byte) bool { return false },
			Deliver: func(ApplyMsg, <-chan struct{}) bool { return true },
		})
		grow := func() {
			for range commands {
				rf.Start(string(make([]byte, commandBytes)))
				synctest.Wait()
			}
		}
		expect("without commands", 0)
		grow()
		expect("with a long log", 3*logBytes)
		rf.Snapshot(commands, []byte("short"))
		expect("after a snapshot", keptBytes)
		grow()
		expect("with a long log again", 3*logBytes)
		rf.Kill()
		expect("after Kill", 0)
		runtime.KeepAlive(rf)
	})
}

func TestHostReservesNoHeapForAnotherRaft(t *testing.T) {
	host, err := NewHost(Options{
		Servers: 1, Persister: &forgetful{}, PersisterCopies: true,
		Call:    func(int, string, []byte, *[]byte) bool { return false },
		Deliver: func(ApplyMsg, <-chan struct{}) bool { return true },
	})
	if err != nil {
		t.Fatal(err)
	}
	const stateBytes = 4 << 20
	before := liveHeap()
	host.Save(make([]byte, stateBytes), nil, false)
	if grown := liveHeap() - before; grown > stateBytes/2 {
		t.Errorf("the heap has grown by %d bytes", grown)
	}
	runtime.KeepAlive(host)
}
