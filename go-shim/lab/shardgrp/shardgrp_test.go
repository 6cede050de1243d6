package shardgrp

import (
	"encoding/json"
	"fmt"
	"reflect"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"pontoon.dev/go-shim/lab/service"
)

const shards = 4

// raftOfOne is a lab's Raft that commits at once.
type raftOfOne struct {
	committed chan []byte

	mu       sync.Mutex
	started  int
	bytes    int
	snapshot []byte
}

func (r *raftOfOne) GetState() (int, bool) { return 1, true }

func (r *raftOfOne) Start(command any) (int, int, bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.started++
	r.bytes += len(command.([]byte))
	r.committed <- command.([]byte)
	return r.started, 1, true
}

func (r *raftOfOne) Snapshot(_ int, snapshot []byte) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.snapshot, r.bytes = snapshot, 0
}

func (r *raftOfOne) stateBytes() int {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.bytes
}

// world is a service: groups of one server each, and the controllers' register.
type world struct {
	late   *time.Timer
	groups map[string]*Server
	rafts  map[string]*raftOfOne

	mu      sync.Mutex
	value   string
	version uint64
}

func newWorld(groups int) *world {
	late := time.AfterFunc(time.Hour, func() { panic("a client or a controller tries for ever") })
	w := &world{late: late, groups: map[string]*Server{}, rafts: map[string]*raftOfOne{}}
	for gid := 1; gid <= groups; gid++ {
		r, owned := &raftOfOne{committed: make(chan []byte, 1000)}, 0
		if gid == 1 {
			owned = shards
		}
		s := NewServer(service.Options{Peer: r, StateBytes: r.stateBytes, MaxRaftState: 200}, owned)
		w.groups[name(gid)], w.rafts[name(gid)] = s, r
		go func() {
			for index := 1; ; index++ {
				select {
				case command := <-r.committed:
					s.Command(index, command)
				case <-s.Done():
					return
				}
			}
		}()
	}
	return w
}

func (w *world) stop() {
	w.late.Stop()
	for _, s := range w.groups {
		s.Stop()
	}
}

func name(gid int) string { return fmt.Sprint("server of group ", gid) }

// line is how a client reaches the world. It is cut at one of the client's steps,
// before that is done or after; 0 is never.
type line struct {
	*world
	cutAt int
	after bool
	mend  chan struct{}

	count sync.Mutex
	steps int
}

func (w *world) line(cutAt int, after bool) *line {
	return &line{world: w, cutAt: cutAt, after: after, mend: make(chan struct{})}
}

// step does f, unless the line is cut, and tells whether an answer comes.
func (l *line) step(f func()) bool {
	l.count.Lock()
	l.steps++
	step := l.steps
	l.count.Unlock()
	cut := l.cutAt > 0 && step >= l.cutAt
	select {
	case <-l.mend:
		cut = false
	default:
	}
	if !cut || l.after && step == l.cutAt {
		f()
	}
	return !cut
}

func (l *line) Read() (value string, version uint64) {
	for !l.step(func() {
		l.mu.Lock()
		defer l.mu.Unlock()
		value, version = l.value, l.version
	}) {
		<-l.mend
	}
	return value, version
}

func (l *line) Write(value string, version uint64) {
	for !l.step(func() {
		l.mu.Lock()
		defer l.mu.Unlock()
		if l.version == version {
			l.value, l.version = value, version+1
		}
	}) {
		<-l.mend
	}
}

func (l *line) call(server string, request []byte) (reply []byte, ok bool) {
	ok = l.step(func() { l.groups[server].Handle(request, &reply) })
	return reply, ok
}

func (l *line) controller() *Controller { return NewController(l, By(l.call)) }

func (l *line) clerk() *Clerk {
	return NewClerk(l.controller(), l.call, func(key string) int { return int(key[0]) % shards })
}

func configOf(num int, owners ...int) string {
	c := Config{Num: num, Shards: owners, Groups: map[int][]string{}}
	for _, gid := range owners {
		c.Groups[gid] = []string{name(gid)}
	}
	text, err := json.Marshal(c)
	if err != nil {
		panic(err)
	}
	return string(text)
}

// checkOwners demands that each shard is served by its group alone, and that no
// other one has anything of it.
func (w *world) checkOwners(t *testing.T, owners ...int) {
	t.Helper()
	synctest.Wait()
	for gid := 1; gid <= len(w.groups); gid++ {
		for id, sh := range w.groups[name(gid)].store {
			if want := owners[id] == gid; (sh.status == serving) != want || (len(sh.entries) > 0) != want {
				t.Errorf("group %d has shard %d of group %d: %+v", gid, id, owners[id], *sh)
			}
		}
	}
}

// TestControllerDiesAnywhere cuts a controller off at each of its steps. Another one
// completes the change and makes the next, and then the old one comes back.
func TestControllerDiesAnywhere(t *testing.T) {
	keys := []string{"a", "b", "c", "d", "e"}
	ended := false
	for cutAt := 1; !ended; cutAt++ {
		for _, after := range []bool{false, true} {
			for _, change := range []bool{false, true} {
				synctest.Test(t, func(t *testing.T) {
					w := newWorld(3)
					defer w.stop()
					good, bad := w.line(0, false), w.line(cutAt, after)
					good.controller().Init(configOf(1, 1, 1, 1, 1))
					clerk := good.clerk()
					put := func(version uint64) {
						for _, key := range keys {
							if got := clerk.Put(key, fmt.Sprint(key, version), version); got != OK {
								t.Errorf("step %d: Put of %s with version %d: %d", cutAt, key, version, got)
							}
						}
					}
					put(0)
					old := make(chan struct{})
					go func() {
						defer close(old)
						bad.controller().ChangeTo(configOf(2, 2, 1, 3, 2))
					}()
					time.Sleep(time.Second)
					select {
					case <-old:
						ended = true
					default:
					}

					c := good.controller()
					if c.Query() == configOf(2, 2, 1, 3, 2) { // before it is complete nobody may see it
						w.checkOwners(t, 2, 1, 3, 2)
					}
					c.Recover()
					owners, text := []int{1, 1, 1, 1}, configOf(1, 1, 1, 1, 1)
					if now := c.Query(); now != text {
						owners, text = []int{2, 1, 3, 2}, configOf(2, 2, 1, 3, 2)
						if now != text {
							t.Errorf("step %d: the configuration is %s", cutAt, now)
						}
					}
					w.checkOwners(t, owners...)
					put(1)
					if change {
						c.ChangeTo(configOf(3, 1, 3, 3, 1))
						owners, text = []int{1, 3, 3, 1}, configOf(3, 1, 3, 3, 1)
						put(2)
					}
					close(bad.mend)
					<-old
					if !change {
						owners, text = []int{2, 1, 3, 2}, configOf(2, 2, 1, 3, 2)
						put(2)
					}
					if now := c.Query(); now != text {
						t.Errorf("step %d: the configuration has become %s", cutAt, now)
					}
					w.checkOwners(t, owners...)
					for _, key := range keys {
						if value, version := good.clerk().Get(key); value != fmt.Sprint(key, 2) || version != 3 {
							t.Errorf("step %d: %s has %q with version %d", cutAt, key, value, version)
						}
					}
				})
			}
		}
	}
}

func TestSnapshots(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(2)
		defer w.stop()
		l := w.line(0, false)
		l.controller().Init(configOf(1, 1, 1, 1, 1))
		clerk := l.clerk()
		for i := range 100 {
			clerk.Put(fmt.Sprint(i%10), fmt.Sprint("value ", i), uint64(i/10))
			if n := w.rafts[name(1)].stateBytes(); n > 200 {
				t.Errorf("%d bytes of state", n)
			}
		}
		l.controller().ChangeTo(configOf(2, 2, 1, 2, 1))
		synctest.Wait()
		for server, s := range w.groups {
			// A deletion is in the snapshot at once, other changes are when the log has grown.
			if server == name(2) {
				s.Handle([]byte{opDelete, 2}, new([]byte))
			}
			again := NewServer(service.Options{Peer: w.rafts[server], Snapshot: w.rafts[server].snapshot}, shards)
			if !reflect.DeepEqual(again.store, s.store) {
				t.Errorf("%s has restored %v, not %v", server, again.store, s.store)
			}
		}
	})
}

func TestLostAnswers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(2)
		defer w.stop()
		w.line(0, false).controller().Init(configOf(1, 1, 1, 1, 1))
		// The clerk reads the configuration, and the answer to its first request is lost.
		// When it can ask again, all shards are in another group.
		for i, want := range []Outcome{OK, Maybe} {
			after, gid := want == Maybe, 2-i
			l := w.line(2, after)
			time.AfterFunc(time.Second, func() {
				w.line(0, false).controller().ChangeTo(configOf(2+i, gid, gid, gid, gid))
				close(l.mend)
			})
			if got := l.clerk().Put(fmt.Sprint(after), "value", 0); got != want {
				t.Errorf("done before: %v; the outcome is %d, not %d", after, got, want)
			}
		}
		clerk := w.line(0, false).clerk()
		if got := []Outcome{clerk.Put("k", "", 1), clerk.Put("k", "", 0), clerk.Put("k", "", 0)}; !slices.Equal(got, []Outcome{NoKey, OK, WrongVersion}) {
			t.Errorf("outcomes %v", got)
		}
	})
}

// A student's clients and controllers know one group at a time, which may be gone.
func TestOneGroup(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(2)
		defer w.stop()
		from, to := NewGroup([]string{name(1)}, w.line(0, false).call), NewGroup([]string{name(2)}, w.line(0, false).call)
		gone := w.line(1, true) // after it has done what it was first asked
		cut := NewGroup([]string{name(1)}, gone.call)
		if got := []Outcome{to.Put(0, "k", "", 0), from.Put(0, "k", "", 1), cut.Put(0, "k", "v", 0), from.Put(0, "k", "", 0)}; !slices.Equal(got, []Outcome{WrongGroup, NoKey, Maybe, WrongVersion}) {
			t.Errorf("outcomes %v", got)
		}
		if _, _, outcome := cut.Get(0, "k"); outcome != WrongGroup {
			t.Errorf("a Get of a group that is gone: %v", outcome)
		}
		for i := range 2 { // each step is repeated
			state, frozen := from.Freeze(0, 2)
			if !frozen || !to.Install(0, 2, state) || !from.Delete(0, 2) {
				t.Errorf("attempt %d: a step was refused", i)
			}
		}
		if value, version, outcome := to.Get(0, "k"); value != "v" || version != 1 || outcome != OK {
			t.Errorf("the shard has moved, and a Get returns %q, %d, %v", value, version, outcome)
		}
		if _, _, outcome := from.Get(0, "k"); outcome != WrongGroup {
			t.Errorf("a Get of a shard that has moved away: %v", outcome)
		}
		if _, ok := to.Freeze(0, 1); ok || !to.Install(1, 2, nil) || to.Put(1, "l", "", 0) != OK {
			t.Error("an outdated step was done, or an empty shard was not installed")
		}
	})
}

// Controllers repeat steps until these are answered, and clients write meanwhile.
func TestRepeatedSteps(t *testing.T) {
	from, to := newStore(1), newStore(0)
	put := func(s store, value string, version byte) Outcome {
		return Outcome(s.execute(slices.Concat([]byte{opPut, 0, 1, 'k', version}, []byte(value)))[0])
	}
	put(from, "first", 0)
	copied := from.execute([]byte{opFreeze, 2, 0})
	if again := from.execute([]byte{opFreeze, 2, 0}); !slices.Equal(again, copied) || put(from, "lost", 1) != WrongGroup {
		t.Errorf("a shard was frozen as %q, then as %q", copied, again)
	}
	install := append([]byte{opInstall, 2}, copied[1:]...)
	to.execute(install)
	if outcome := put(to, "second", 1); outcome != OK {
		t.Errorf("a Put after the shard has moved: %d", outcome)
	}
	to.execute(install)
	to.execute([]byte{opDelete, 2, 0})
	if e := to[0].entries["k"]; e != (entry{"second", 2}) {
		t.Errorf("repeated steps have left %v", e)
	}
	to.execute([]byte{opFreeze, 3, 0})
	for _, late := range [][]byte{install, {opFreeze, 2, 0}, {opDelete, 2, 0}} {
		if answer := to.execute(late); !slices.Equal(answer, []byte{byte(outdated)}) {
			t.Errorf("a late %v is answered with %v", late, answer)
		}
	}
}

func TestDamagedBytes(t *testing.T) {
	s := newStore(shards)
	s.execute(slices.Concat([]byte{opPut, 0, 1, 'k', 0}, []byte("value")))
	whole := s.snapshot()
	for n := range whole {
		if got, err := restore(whole[:n]); err == nil && len(got) == shards {
			t.Errorf("the first %d of %d bytes make %v", n, len(whole), got)
		}
	}
	for _, command := range [][]byte{nil, {99}, {opGet}, {opPut, 0, 1, 'k'}, {opPut, 0, 9, 'k'}, {opFreeze}, {opInstall, 1, 0x80}, {opDelete, 1, 0x80}} {
		if answer := s.execute(command); len(answer) > 0 {
			t.Errorf("%v is answered with %v", command, answer)
		}
	}
	if !slices.Equal(s.snapshot(), whole) {
		t.Error("damaged commands have changed the state")
	}
}
