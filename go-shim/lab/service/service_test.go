package service

import (
	"encoding/gob"
	"strings"
	"testing"
	"testing/synctest"

	"pontoon.dev/go-shim/lab/kv"
)

type add struct{ N int }

type unregistered struct{ N int }

func init() { gob.Register(add{}) }

// sum answers with a pointer.
type sum struct {
	total int
	last  *int
}

func (s *sum) DoOp(request any) any {
	s.total += request.(add).N
	total := s.total
	s.last = &total
	return s.last
}

func (s *sum) Snapshot() []byte { return []byte(strings.Repeat("+", s.total)) }

func (s *sum) Restore(snapshot []byte) { s.total = len(snapshot) }

func TestRSM(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p, machine := newPeer(), &sum{}
		r := NewRSM(p.options(1000), machine)
		p.commitAtOnce(r.Log)
		for i := range 100 {
			// The submitter gets the very value that its own machine answered with.
			if total, ok := r.Submit(add{1}); !ok || total != any(machine.last) || *machine.last != i+1 {
				t.Fatalf("answer %d is %v, %v", i+1, total, ok)
			}
			if size := p.stateBytes(); size > 1000 {
				t.Errorf("%d bytes of state", size)
			}
		}
		if n := len(p.snapshots); n == 0 || n > 30 {
			t.Errorf("%d snapshots of 100 requests", n)
		}
		r.Stop()
		if _, ok := r.Submit(add{1}); ok {
			t.Error("a replica that was stopped has answered")
		}

		index, again := p.newest(), &sum{}
		follower := NewRSM(p.options(-1), again)
		if again.total != index {
			t.Errorf("after a restart the total is %d, the snapshot is at %d", again.total, index)
		}
		behind := &sum{}
		NewRSM(newPeer().options(-1), behind).Install(index, p.snapshots[index])
		if behind.total != index {
			t.Errorf("installed %d instead of %d", behind.total, index)
		}
		p.become(2, false)
		if _, ok := follower.Submit(add{1}); ok {
			t.Error("a follower has answered")
		}
	})
}

func TestKV(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := newPeer()
		serve := func(limit int) (*KV, *kv.Client) {
			server := NewKV(p.options(limit))
			p.commitAtOnce(server.Log)
			return server, kv.NewClient(1, func(_ int, request []byte) (reply []byte, ok bool) {
				server.Handle(request, &reply)
				return reply, true
			})
		}
		server, client := serve(1000)
		for range 300 {
			if err := client.Append(background, "k", "x"); err != nil {
				t.Fatal(err)
			}
			if size := p.stateBytes(); size > 1000 {
				t.Errorf("%d bytes of state", size)
			}
		}
		server.Stop()

		again, client := serve(-1)
		again.Install(p.newest(), p.snapshots[p.newest()]) // what it has already
		value, _, err := client.Get(background, "k")
		if n := len(value); err != nil || n < 200 || value != strings.Repeat("x", n) {
			t.Errorf("after a restart %q, %v", value, err)
		}
		// A follower answers at once.
		p.become(2, false)
		var reply []byte
		again.Handle([]byte{1}, &reply)
		if len(reply) != 1 {
			t.Errorf("a follower answers %v", reply)
		}
		again.Stop()
	})
}

func TestUnusableRequestsAndSnapshotsPanic(t *testing.T) {
	start := func(snapshot []byte) *RSM {
		o := newPeer().options(-1)
		o.Snapshot = snapshot
		return NewRSM(o, &sum{})
	}
	for name, test := range map[string]struct {
		do   func()
		want string
	}{
		"unregistered request": {func() { start(nil).Submit(unregistered{1}) }, "registered with labgob.Register"},
		"unknown request":      {func() { start(nil).Command(1, []byte{1, 7, 7}) }, "before the servers start"},
		"stored snapshot":      {func() { start([]byte{0x80}) }, "cannot install"},
		"delivered snapshot":   {func() { start(nil).Install(5, []byte("damaged")) }, "cannot install"},
		"key/value snapshot":   {func() { NewKV(newPeer().options(-1)).Install(0, []byte("damaged")) }, "cannot install"},
	} {
		t.Run(name, func(t *testing.T) {
			defer func() {
				if text, ok := recover().(string); !ok || !strings.Contains(text, test.want) {
					t.Errorf("panic %q, want %q", text, test.want)
				}
			}()
			test.do()
		})
	}
}
