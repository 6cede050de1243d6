package hook

import (
	"fmt"
	"testing"
	"testing/synctest"

	"pontoon.dev/go-shim/trace"
)

// These tests send over disconnected links. They run in virtual time, because such a request is
// recorded as lost 50 ms later.

// A client's end belongs to no server; where it leads to, the servers' ends
// tell.
func TestClients(t *testing.T) { synctest.Test(t, testClients) }

func testClients(t *testing.T) {
	r := record(t)
	r.serve("net", 0, 1)
	r.serve("net", 1, 1)
	clerk := &client{9}
	r.makeEnd("net", "clerk", clerk)
	r.send(clerk, "KVServer.Get", 1)
	r.connect("net", "clerk", 1)
	r.enable("net", "clerk", true)
	call, method := r.send(clerk, "KVServer.PutAppend", 1)
	if got := r.handle([]string{"KVServer.PutAppend", "PutAppend", ""}); got != nil {
		t.Error("an equal name at another place is taken for the call's")
	}
	if got := r.handle([]string{"", method[len("KVServer."):]}); got != call {
		t.Error("the call is not known by its method's name")
	}
	if r.handle([]string{method}) != nil {
		t.Error("a call is handled twice")
	}
	call.Reply(&struct{ Err string }{"none"})
	call.Return(true, nil)
	if len(r.calls) != 2 { // those of the first, which may still arrive
		t.Errorf("%d names are kept", len(r.calls))
	}
	unknown := &client{10}
	if call, method := r.send(unknown, "KVServer.Get", 1); call != nil || method != "KVServer.Get" {
		t.Error("a call through an end that nobody has made is traced")
	}
	r.want(r.events(trace.Link, trace.Send, trace.Handle, trace.Reply, trace.Return, trace.Lost),
		"Send -1 -1 false life 0", "Send -1 1 false life 0", "Handle -1 1 false", "Reply -1 1 false", "Return -1 1 true")
}

// Groups are told apart by whom their servers' ends lead to, clients' calls too.
func TestGroups(t *testing.T) { synctest.Test(t, testGroups) }

func testGroups(t *testing.T) {
	r := record(t)
	serve := func(group string, me, life int) (*raft, []*client) {
		var ends []*client
		for peer := range 2 {
			e, name := &client{peer}, fmt.Sprint(group, me, peer, life)
			r.makeEnd("net", name, e)
			r.connect("net", name, fmt.Sprint(group, peer))
			ends = append(ends, e)
		}
		rf, persister := &raft{me}, new(int)
		r.make("a Raft", true, ends, me, persister, make(chan int)).Is(rf)
		if got, again := trace.Joined(persister), trace.Joined(persister); int(got) != len(r.groups)-1 && life == 1 || again != 0 {
			t.Errorf("server %d of %s is told that its group is %d, then %d", me, group, got, again)
		}
		return rf, ends
	}
	serve("ctrler", 0, 1)
	serve("ctrler", 1, 1)
	rf, ends := serve("server-101-", 0, 1)
	serve("server-101-", 1, 1)
	serve("ctrler", 0, 2)
	r.state(rf, 0, 3, true)
	r.enable("net", "server-101-0 1 1", true)
	r.send(ends[1], "Raft.Vote", 1)
	clerk := &client{9}
	r.makeEnd("net", "clerk", clerk)
	r.connect("net", "clerk", "server-101-1")
	r.send(clerk, "ShardKV.Get", 1)
	tr, err := trace.Read(r.path)
	if err != nil {
		t.Fatal(err)
	}
	var got []string
	for _, e := range tr.Events {
		got = append(got, fmt.Sprint(e.Kind, " ", e.Server, " ", e.Peer, " group ", e.Group, " ", e.Text))
	}
	r.want(got, "Run -1 -1 group 0 a Raft", "Group -1 -1 group 0 ctrler", "Group -1 -1 group 1 101", "Kill 0 -1 group 0 ",
		"State 0 -1 group 1 ", "Link 0 1 group 1 ", "Send 0 1 group 1 ", "Send -1 1 group 1 ")
}
