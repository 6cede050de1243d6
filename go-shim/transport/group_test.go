package transport

import (
	"testing"
	"testing/synctest"
)

func TestDeletedGroupsAreForgotten(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := &link{}
		server, client := listenOn(t, l, Options{ID: 2}), listenOn(t, &link{}, Options{ID: 1})
		connectTo(client, l, 2) // group 1 keeps the connections open
		for number := uint64(2); number < 10; number++ {
			server.Group(number).Serve(handlerFunc(echo))
			group := client.Group(number)
			group.SetAddress(2, "link")
			if got := <-sendTo2(group, []byte("x")); got.err != nil {
				t.Fatal(got.err)
			}
			server.Group(number).Serve(nil)
			client.Group(number).Serve(nil)
		}
		synctest.Wait()
		server.mu.Lock()
		defer server.mu.Unlock()
		client.mu.Lock()
		defer client.mu.Unlock()
		left := len(server.served) + len(server.registrations)
		server.incoming[1].sources.Range(func(_, _ any) bool { left++; return true })
		if groups := client.remotes[place{2, "link"}].groups; left > 0 || len(groups) != 1 || len(client.registrations) != 1 {
			t.Errorf("the server keeps %d records, and the client the groups %v", left, groups)
		}
	})
}

func TestGroupKeepsItsAddressesWhenItIsNoLongerServed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		group := linkedPair(t, &link{}, echo)
		for range 3 {
			if got := <-sendTo2(group, []byte("x")); got.err != nil {
				t.Fatal(got.err)
			}
			group.tcp.Group(1).Serve(nil)
		}
		group.SetAddress(2, "")
		group.tcp.mu.Lock()
		defer group.tcp.mu.Unlock()
		if len(group.tcp.remotes) > 0 {
			t.Errorf("the transport still knows %v", group.tcp.remotes)
		}
	})
}

func TestTurnsKeepOnlyUnfinishedRequests(t *testing.T) {
	order, finished, unfinished := turns{latest: map[uint64]chan struct{}{}}, make(chan struct{}), make(chan struct{})
	close(finished)
	order.add(0, unfinished)
	for group := uint64(1); group < 1000; group++ {
		order.add(group, finished)
	}
	if len(order.latest) > turnsKept || order.latest[0] != unfinished {
		t.Errorf("%d turns are kept, and that of the unfinished request is %v", len(order.latest), order.latest[0])
	}
}
