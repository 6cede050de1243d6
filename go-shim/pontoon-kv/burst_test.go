package main

import (
	"io"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"pontoon.dev/go-shim/raft"
	"pontoon.dev/go-shim/raft/rafttest"
)

func TestBurstThatOutlastsTheTimeoutSucceeds(t *testing.T) {
	for _, isWatched := range []bool{false, true} {
		simulate(t, 0, func(c simulated) {
			leader, value, began := c.Leader(), strings.Repeat("v", 64<<10), time.Now()
			c.Network.SetLinks(rafttest.Link{Delay: 5 * time.Millisecond, BytesPerSecond: 256 << 10})
			var clients sync.WaitGroup
			for i := range 60 {
				conn := c.connect(leader)
				clients.Go(func() {
					if _, err := conn.Do("SET", i, value); err != nil {
						c.Errorf("write %d: %v", i, err)
					}
				})
			}
			if synctest.Wait(); isWatched { // its transaction waits until the burst has left the log
				conn := c.connect(leader)
				conn.Do("WATCH", "k")
				conn.Send("MULTI")
				conn.Send("SET", "k", 1)
				if replies, err := conn.Do("EXEC"); replies == nil || err != nil {
					c.Errorf("the transaction: %v, %v", replies, err)
				}
			}
			if clients.Wait(); time.Since(began) <= timeout {
				c.Errorf("the burst took only %v", time.Since(began))
			}
		})
	}
}

// ratedLog takes 0.8 s for each MiB while it is slow.
type ratedLog struct {
	raft.Storage
	isSlow atomic.Bool
}

func (l *ratedLog) Save(change *raft.Change) error {
	for _, entry := range change.Entries {
		if l.isSlow.Load() {
			time.Sleep(time.Duration(len(entry.Data)) * 800 * time.Millisecond / (1 << 20))
		}
	}
	return l.Storage.Save(change)
}

// The 14 values behind the first form one batch.
func TestBatchThatOutlastsTheTimeoutSucceeds(t *testing.T) {
	simulate(t, 0, func(c simulated) {
		logs := map[uint64]*ratedLog{}
		for _, id := range c.Voters {
			c.Crash(id)
			logs[id] = &ratedLog{Storage: c.Stores[id]}
			c.Stores[id] = &rafttest.Storage{Backend: logs[id]}
			c.Start(id)
		}
		leader, value := c.Leader(), strings.Repeat("v", 1<<20)
		c.Until("the leader is healthy", func() bool { return leader.Health() == nil })
		logs[leader.State().ID].isSlow.Store(true)
		var clients sync.WaitGroup
		for i := range 15 {
			conn := c.connect(leader)
			clients.Go(func() {
				if _, err := conn.Do("SET", i, value); err != nil {
					c.Errorf("write %d: %v", i, err)
				}
			})
		}
		clients.Wait()
	})
}

func TestWriteTimesOutWhenWritesStall(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		progress := writeProgress{savedAt: func() time.Time { return time.Time{} }}
		for _, lastWrite := range []time.Duration{0, timeout / 2, 3 * timeout} {
			began := time.Now()
			ctx, cancel := progress.untilStalled()
			for time.Since(began) < lastWrite {
				time.Sleep(timeout / 2)
				progress.noteWritten()
			}
			<-ctx.Done()
			if took := time.Since(began); took != lastWrite+timeout || !strings.Contains(ctx.Err().Error(), "deadline") {
				t.Errorf("with the last write after %v: %v after %v", lastWrite, ctx.Err(), took)
			}
			cancel()
		}
	})
}

func TestConnectionDoesNotReadAheadBehindALeadersWrite(t *testing.T) {
	simulateServers(t, 1, 0, func(c simulated) {
		const saveTime = 4 * readAheadDelay
		leader := c.Leader()
		c.connect(leader).Do("SET", "k", 1)
		c.Stores[1].SetDelay(saveTime)
		socket, began := c.socket(leader), time.Now()
		go io.Copy(io.Discard, socket)
		io.WriteString(socket, pack("SET", "k", "2"))
		io.WriteString(socket, pack("SET", "k", "3"))
		if took := time.Since(began); took < saveTime {
			c.Errorf("the server read the next command after %v", took)
		}
	})
}
