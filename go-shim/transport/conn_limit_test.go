package transport

import (
	"errors"
	"io"
	"math"
	"net"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

// openIdle opens connections that send only hello, and counts the ones that stay open.
func openIdle(t *testing.T, l *link, count int, hello []byte) *atomic.Int32 {
	var open atomic.Int32
	for range count {
		ours, theirs := net.Pipe()
		t.Cleanup(func() { ours.Close() })
		l.accepted <- theirs
		open.Add(1)
		go func() {
			ours.Write(hello)
			io.Copy(io.Discard, ours)
			open.Add(-1)
		}()
		time.Sleep(time.Microsecond)
	}
	synctest.Wait()
	return &open
}

func TestIdleConnectionsAreBoundedAndDoNotLockMembersOut(t *testing.T) {
	var limits connLimits
	limits.init(descriptorsMax())
	for name, kind := range map[string]struct {
		hello []byte
		max   int
	}{
		"before the handshake": {[]byte("p"), limits.handshakes.max},
		"after the handshake":  {greeting{purpose: forRequests, from: 9, to: 2, group: ownVersions.encode()}.encode(), limits.requests.max},
	} {
		synctest.Test(t, func(t *testing.T) {
			l := &link{}
			one := linkedPair(t, l, echo)
			open := openIdle(t, l, kind.max+10, kind.hello)
			if got := int(open.Load()); got != kind.max {
				t.Errorf("%s: %d connections are open, and the limit is %d", name, got, kind.max)
			}
			if got := <-sendTo2(one, []byte("x")); got.err != nil {
				t.Errorf("%s: a member gets %v", name, got.err)
			}
		})
	}
}

func TestConnectionsWithoutRequestsDoNotDisplaceARequest(t *testing.T) {
	var limits connLimits
	limits.init(descriptorsMax())
	synctest.Test(t, func(t *testing.T) {
		l := &link{}
		one := linkedPair(t, l, func(request []byte) ([]byte, error) {
			time.Sleep(time.Second)
			return request, nil
		})
		result := sendTo2(one, []byte("x"))
		time.Sleep(100 * time.Millisecond)
		openIdle(t, l, limits.requests.max+10, greeting{purpose: forRequests, from: 9, to: 2, group: ownVersions.encode()}.encode())
		if err := (<-result).err; err != nil {
			t.Error(err)
		}
		time.Sleep(time.Second) // the handler returns
	})
}

func TestNewConnectionsDisplaceIdleOnesAndNotEachOther(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const limit = 8
		t.Cleanup(func() { time.Sleep(time.Second) }) // the link delivers its last bytes
		l := &link{alter: func(bool, []byte) { time.Sleep(5 * time.Millisecond) }}
		server := listenOn(t, l, Options{ID: 2})
		server.limits.requests.max = limit
		server.Group(1).Serve(handlerFunc(echo))
		for id := range uint64(limit) {
			<-sendTo2(connectTo(listenOn(t, &link{}, Options{ID: 10 + id}), l, 2), []byte("x"))
		}
		first := sendTo2(connectTo(listenOn(t, &link{}, Options{ID: 1}), l, 2), []byte("x"))
		second := sendTo2(connectTo(listenOn(t, &link{}, Options{ID: 3}), l, 2), []byte("x"))
		if err := errors.Join((<-first).err, (<-second).err); err != nil {
			t.Error(err)
		}
	})
}

func TestConnSetClosesTheIdlestConnection(t *testing.T) {
	set := connSet{max: 2}
	var slots []*connSlot
	for used := range int64(3) {
		conn, _ := net.Pipe()
		slots = append(slots, set.add(conn))
		slots[used].used.Store(10 - used)
	}
	if !set.conns[slots[0]] || slots[1].conn.SetDeadline(time.Time{}) == nil {
		t.Error("the busy connection was closed, or the idle one was not")
	}
	if set.tryAdd(nil) != nil {
		t.Error("tryAdd exceeds the limit")
	}
	if slots[0].release(); set.tryAdd(nil) == nil {
		t.Error("a released slot is not free")
	}
}

func TestConnectionsLeaveDescriptorsToTheProcess(t *testing.T) {
	var l connLimits
	if l.init(256); l.handshakes.max+l.requests.max+l.snapshots.max != 64 {
		t.Errorf("limits of %d, %d and %d", l.handshakes.max, l.requests.max, l.snapshots.max)
	}
}

func TestFailedRequestNamesTheCause(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := &link{}
		l.dropUpTo.Store(math.MaxInt32)
		one := linkedPair(t, l, echo)
		for _, when := range []string{"on the connection", "during the pause after it"} {
			if err := (<-sendTo2(one, []byte("x"))).err; !errors.Is(err, ErrUnreachable) || !strings.Contains(err.Error(), "closed the connection") {
				t.Errorf("%s: %v", when, err)
			}
		}
	})
}

func TestIdlePeersOfAFullServerWaitForRoom(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const limit, peers = 8, 10
		l := &link{}
		server := listenOn(t, l, Options{ID: 2})
		set := &server.limits.requests
		set.max = limit
		server.Group(1).Serve(handlerFunc(echo))
		var groups []*Group
		for id := range uint64(peers) {
			groups = append(groups, connectTo(listenOn(t, &link{}, Options{ID: 10 + id}), l, 2))
			groups[id].Serve(handlerFunc(echo))
		}
		time.Sleep(5 * time.Second)
		before := l.dials.Load()
		time.Sleep(50 * time.Second)
		if dials := l.dials.Load() - before; dials > 0 {
			t.Errorf("idle peers have made %d connections", dials)
		}
		for _, group := range groups {
			synctest.Wait() // the previous request may have displaced this peer's connection, and the peer must notice that
			if err := (<-sendTo2(group, []byte("x"))).err; err != nil {
				t.Error(err)
			}
		}
		set.mu.Lock()
		set.max = 2 * peers
		set.mu.Unlock()
		time.Sleep(2 * fullInterval)
		if !set.isFull() {
			t.Error("the peers have not connected again")
		}
	})
}
