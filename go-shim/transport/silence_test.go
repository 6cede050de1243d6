package transport

import (
	"math"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

// downCounter is a Peer that counts the reports of a server that is down.
type downCounter struct {
	handlerFunc
	reports *atomic.Int32
}

func (d downCounter) ReportDown(uint64) { d.reports.Add(1) }

func TestDownAfterReportsASilentServerOnceAndNotAClosedConnection(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const downAfter = 200 * time.Millisecond
		var reports atomic.Int32
		l := &link{}
		server := listenOn(t, l, Options{ID: 2})
		server.Group(1).Serve(handlerFunc(echo))
		connectTo(listenOn(t, &link{}, Options{ID: 1, DownAfter: downAfter}), l, 2).Serve(downCounter{echo, &reports})
		expectAfter := func(wait time.Duration, want int32, when string) {
			if time.Sleep(wait); reports.Load() != want {
				t.Fatalf("%s: %d reports, want %d", when, reports.Load(), want)
			}
		}
		expectAfter(5*time.Second, 0, "while idle")

		server.mu.Lock()
		for conn := range server.conns {
			conn.Close()
		}
		server.mu.Unlock()
		expectAfter(5*time.Second, 0, "after the connections were closed")

		l.dropUpTo.Store(math.MaxInt32)
		expectAfter(downAfter/2, 0, "early in the silence")
		expectAfter(downAfter, 1, "after DownAfter")
		expectAfter(5*time.Second, 1, "late in the silence")
	})
}
