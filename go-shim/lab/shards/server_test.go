package shards

import (
	"context"
	"encoding/binary"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

// leader is a Raft that leads term 7 and commits nothing. It counts entries without a
// command.
type leader struct{ empty atomic.Int32 }

func (l *leader) Start(command any) (int, int, bool) {
	if _, used := binary.Uvarint(command.([]byte)); used == len(command.([]byte)) {
		l.empty.Add(1)
	}
	return 1, 7, true
}

func (l *leader) GetState() (int, bool) { return 7, true }

func (l *leader) Snapshot(int, []byte) {}

// A group that awaits a shard may have it in its log, from before a restart. Nobody sends it
// again, so the new leader has to make an entry with which the old ones are committed.
func TestNewLeaderBeginsWithAnEmptyEntry(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := state{gid: 2}
		g.apply(Config{Num: 1, Shards: [NShards]int{1}}.append([]byte{opConfig}))
		g.apply(Config{Num: 2, Shards: [NShards]int{2}}.append([]byte{opConfig}))
		peer := &leader{}
		s := NewServer(Options{
			Gid:  2,
			Peer: peer, StateBytes: func() int { return 0 }, MaxRaftState: -1,
			Snapshot: append(binary.AppendUvarint(nil, 9), g.snapshot(0)...),
		})
		time.Sleep(time.Second)
		if n := peer.empty.Load(); !s.awaits() || n != 1 {
			t.Errorf("a leader whose group awaits a shard (%v) has made %d empty entries, not one", s.awaits(), n)
		}
		s.Stop()
	})
}

// A student's controller can only be asked, again and again.
func TestDirectoryOfAnotherClerk(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		asked := 0
		d := DirectoryOf("a student's", func(num int) Config { asked++; return Config{Num: min(num, asked/5)} })
		begun := time.Now()
		for range 4 {
			if c, ok := d.Await(context.Background(), 1, time.Second); ok {
				t.Errorf("got %v, which there is not yet", c)
			}
		}
		if took := time.Since(begun); took != 4*pollInterval {
			t.Errorf("four questions took %v", took)
		}
		if c, ok := d.Await(context.Background(), 1, time.Second); !ok || c.Num != 1 {
			t.Errorf("got %v, %v", c, ok)
		}
	})
}
