package shards

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"math/rand/v2"
	"reflect"
	"strings"
	"testing"

	"pontoon.dev/go-shim/internal/wire"
)

// world is a controller and groups without networks and logs: whatever may happen to
// them happens in random order.
type world struct {
	*testing.T
	*rand.Rand
	controller *Controller
	groups     []*state // group i has gid i+1
	sent       []delivery
	want       map[string]string
	writes     [][]byte // that were done: any may come again
	serials    [3]uint64
}

// delivery is a parcel that was sent. It may arrive more than once, and very late.
type delivery struct {
	from *state
	parcel
}

func newWorld(t *testing.T, seed uint64) *world {
	w := &world{T: t, Rand: rand.New(rand.NewPCG(seed, 0)), want: map[string]string{}}
	w.controller = &Controller{configs: []Config{{}}, grown: make(chan struct{})}
	for gid := 1; gid <= 4; gid++ {
		w.groups = append(w.groups, &state{gid: gid})
	}
	return w
}

// change makes another configuration.
func (w *world) change() {
	gid := 1 + w.IntN(len(w.groups))
	w.controller.Apply([][]byte{
		appendGroups([]byte{opJoin}, map[int][]string{gid: {fmt.Sprint("server ", gid)}}),
		{opLeave, byte(gid)},
		{opMove, byte(w.IntN(NShards)), byte(gid)},
	}[w.IntN(3)])
}

// advance offers a group a configuration, mostly the next.
func (w *world) advance(g *state) {
	if num := g.config.Num + 1 - w.IntN(2); num < len(w.controller.configs) {
		g.apply(w.controller.configs[num].append([]byte{opConfig}))
	}
	for _, p := range g.parcels {
		w.sent = append(w.sent, delivery{g, *p})
	}
}

// deliver has a parcel arrive, and perhaps the answer.
func (w *world) deliver(d delivery) {
	answer := w.groups[d.gid-1].apply(d.command)
	if answer[0] == done && w.IntN(2) == 0 {
		d.from.apply(binary.AppendUvarint(binary.AppendUvarint([]byte{opDrop}, uint64(d.num)), uint64(d.gid)))
	}
}

// write has a client append to a key, at all groups in turn until one has done it.
func (w *world) write() {
	client, key := w.IntN(len(w.serials)), fmt.Sprint(w.IntN(10))
	w.serials[client]++
	text := fmt.Sprintf("(%d.%d)", client, w.serials[client])
	command := binary.AppendUvarint(binary.AppendUvarint([]byte{opAppend}, uint64(client)), w.serials[client])
	command = append(wire.Append(command, key), text...)
	for _, g := range w.groups {
		if g.apply(command)[0] == done {
			w.want[key] += text
			w.writes = append(w.writes, command)
			return
		}
	}
}

// restart has a group go on from its snapshot.
func (w *world) restart(g *state) {
	if err := g.restore(bytes.Clone(g.snapshot(0))); err != nil {
		w.Fatal(err)
	}
}

// check demands that no two groups have a shard.
func (w *world) check() {
	for n := range NShards {
		var with []int
		for _, g := range w.groups {
			if g.shards[n] != nil {
				with = append(with, g.gid)
			}
		}
		if len(with) > 1 {
			w.Fatalf("groups %v have shard %d", with, n)
		}
	}
}

func TestShardsMoveWithTheirClientsTables(t *testing.T) {
	for seed := range uint64(300) {
		w := newWorld(t, seed)
		for range 400 {
			g := w.groups[w.IntN(len(w.groups))]
			switch action := w.IntN(12); {
			case action == 0:
				w.change()
			case action < 5:
				w.advance(g)
			case action < 8 && len(w.sent) > 0:
				w.deliver(w.sent[w.IntN(len(w.sent))])
			case action == 8 && len(w.writes) > 0:
				g.apply(w.writes[w.IntN(len(w.writes))])
			case action == 9:
				w.restart(g)
			default:
				w.write()
			}
			w.check()
		}
		// Now all that is under way arrives, and one group gets everything.
		w.controller.Apply(appendGroups([]byte{opJoin}, map[int][]string{1: {"server 1"}}))
		w.controller.Apply([]byte{opLeave, 2, 3, 4})
		for range 3 * len(w.controller.configs) {
			for _, g := range w.groups {
				w.advance(g)
				for len(g.parcels) > 0 && w.groups[g.parcels[0].gid-1].config.Num >= g.parcels[0].num {
					w.deliver(delivery{g, *g.parcels[0]})
				}
			}
		}
		for key, want := range w.want {
			command := append(wire.Append([]byte{opGet, 0, 0}, key), 0)
			if got := w.groups[0].apply(command); string(got[1:]) != want || got[0] != done {
				t.Fatalf("seed %d: key %s has %q (answer %d), not %q", seed, key, got[1:], got[0], want)
			}
		}
	}
}

func TestBalanceMovesAsFewShardsAsPossible(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 1))
	c := Config{}
	for range 5000 {
		before := c
		c = c.next()
		gid := 1 + r.IntN(15)
		_, there := c.Groups[gid]
		if there {
			delete(c.Groups, gid)
		} else {
			c.Groups[gid] = nil
		}
		c.balance()
		count, moved := map[int]int{}, 0
		for n, now := range c.Shards {
			count[now]++
			if _, ok := c.Groups[now]; !ok && len(c.Groups) > 0 {
				t.Fatalf("shard %d has group %d, which is not in %v", n, now, c.Groups)
			}
			if now != before.Shards[n] {
				moved++
				if now != gid && before.Shards[n] != gid {
					t.Fatalf("group %d came or left, and shard %d went from %d to %d", gid, n, before.Shards[n], now)
				}
			}
		}
		for a := range c.Groups {
			for b := range c.Groups {
				if count[a] > count[b]+1 {
					t.Fatalf("%v is out of balance", c.Shards)
				}
			}
		}
		if least := NShards / max(len(c.Groups), 1); !there && len(before.Groups) > 0 && moved > least {
			t.Fatalf("%d shards moved to the joiner, %d would do", moved, least)
		}
	}
}

func TestDamagedSnapshotsAreRefused(t *testing.T) {
	g := state{gid: 1}
	g.apply(Config{Num: 1, Shards: [NShards]int{1, 1, 1, 1, 1, 1, 1, 1, 1, 1}}.append([]byte{opConfig}))
	g.apply(append(wire.Append([]byte{opPut, 1, 1}, "a"), strings.Repeat("x", 100)...))
	snapshot := g.snapshot(0)
	if err := g.restore(snapshot[:len(snapshot)/2]); err == nil || g.config.Num != 1 {
		t.Errorf("half a snapshot: %v, and configuration %d", err, g.config.Num)
	}
	c := &Controller{}
	if err := c.Restore(nil); err == nil {
		t.Error("an empty list of configurations was taken")
	}
}

// Bytes that no group has sent do not end the server.
func TestDamagedParcels(t *testing.T) {
	for name, test := range map[string]struct {
		command   []byte
		installed bool // whether shard 0, which the group waits for, is there afterwards
	}{
		"no contents":                     {[]byte{opInstall}, false},
		"shard 200":                       {[]byte{opInstall, 0, 200, 1}, false},
		"an empty shard 0, and shard 200": {[]byte{opInstall, 0, 0, 0, 0, 200, 1}, true},
	} {
		got, want := &state{gid: 1}, &state{gid: 1}
		got.config.Shards[0], want.config.Shards[0] = 1, 1
		if test.installed {
			want.shards[0] = newShard()
		}
		if reply := got.apply(test.command); !bytes.Equal(reply, []byte{done}) {
			t.Errorf("%s: reply %v, want %v, so that the sender does not retry", name, reply, done)
		}
		if !reflect.DeepEqual(got, want) {
			t.Errorf("%s: state %+v, want %+v", name, got, want)
		}
	}
}
