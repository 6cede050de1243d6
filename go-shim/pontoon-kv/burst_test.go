package main

import (
	"io"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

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

func TestWriteTimesOutWhenWritesStall(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var progress writeProgress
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
