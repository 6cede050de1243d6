package main

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/gomodule/redigo/redis"
	"pontoon.dev/go-shim/raft/rafttest"
)

// execIncrements increments keys in one transaction.
func execIncrements(conn redis.Conn, keys ...any) ([]int, error) {
	conn.Send("MULTI")
	for _, key := range keys {
		conn.Send("INCR", key)
	}
	return redis.Ints(conn.Do("EXEC"))
}

func TestWatchedTransactionsShareEntries(t *testing.T) {
	simulate(t, 0, func(c simulated) {
		leader := c.Leader()
		before := leader.State().LastIndex
		var clients sync.WaitGroup
		for key := range 48 {
			clients.Go(func() {
				conn := c.connect(leader)
				for n := 1; n <= 10; n++ {
					if key%6 > 0 {
						conn.Do("WATCH", key)
					}
					if got, err := execIncrements(conn, key); err != nil || got[0] != n {
						c.Errorf("increment %d of key %d: %v, %v", n, key, got, err)
					}
				}
			})
		}
		clients.Wait()
		if entries := leader.State().LastIndex - before; entries > 60 {
			c.Errorf("480 transactions took %d entries", entries)
		}
	})
}

func TestContendedCountersStayExactThroughFailovers(t *testing.T) {
	simulate(t, 0, func(c simulated) {
		c.Network.SetLinks(rafttest.Link{Delay: 10 * time.Millisecond, Jitter: 10 * time.Millisecond})
		var clients sync.WaitGroup
		var commits atomic.Int64
		var isOver atomic.Bool
		var rejected sync.Map
		for client := range 12 {
			clients.Go(func() {
				random := rand.New(rand.NewPCG(uint64(client), 0))
				for n := 0; !isOver.Load(); n++ {
					time.Sleep(time.Duration(random.IntN(60)) * time.Millisecond)
					conn := c.connect(c.Nodes[1+random.Uint64N(3)]) // a redirect stops a connection
					key, mark := random.IntN(3), fmt.Sprint(client, "/", n)
					if client == 0 {
						conn.Do("INCR", key)
					} else if err := c.compareAndIncrement(conn, key, mark); err == nil {
						commits.Add(1)
					} else if errors.Is(err, redis.ErrNil) {
						rejected.Store(mark, true)
					}
				}
			})
		}
		for range 4 {
			time.Sleep(2 * time.Second)
			id := c.Leader().State().ID
			c.Network.Isolate(id, true)
			c.Leader(id)
			c.Network.Isolate(id, false)
		}
		isOver.Store(true)
		clients.Wait()
		var marks []any
		for mark := range rejected.Range {
			marks = append(marks, mark)
		}
		executed, err := redis.Int(c.connect(c.Leader()).Do("EXISTS", marks...))
		if err != nil || executed > 0 || commits.Load() < 20 {
			c.Errorf("%d commits; %d of %d aborted transactions were executed (%v)", commits.Load(), executed, len(marks), err)
		}
	})
}

// compareAndIncrement increments a watched key and a mark, and checks that the key had not changed.
func (c simulated) compareAndIncrement(conn redis.Conn, key int, mark string) error {
	if _, err := conn.Do("WATCH", key); err != nil {
		return err
	}
	old, err := redis.Ints(conn.Do("MGET", key))
	if err != nil {
		return err
	}
	got, err := execIncrements(conn, key, mark)
	if err == nil && (got[0] != old[0]+1 || got[1] != 1) {
		c.Errorf("a transaction has read %d, and then got %v", old[0], got)
	}
	return err
}

// The log is full for 14 s. The writes of the first seconds time out, and later ones of the same batch do not.
func TestQueuedWritesHaveTheirOwnDeadlines(t *testing.T) {
	simulate(t, 14*time.Second, func(c simulated) {
		leader := c.Leader()
		c.fillLog(leader)
		var clients sync.WaitGroup
		for key := range 8 {
			clients.Go(func() {
				conn := c.connect(leader)
				time.Sleep(time.Duration(key) * time.Second)
				if key%2 == 0 {
					conn.Do("WATCH", key)
				}
				began := time.Now()
				_, err := execIncrements(conn, key)
				took, isRejected := time.Since(began), strings.HasPrefix(fmt.Sprint(err), "TRYAGAIN")
				if key%2 == 0 {
					isRejected = errors.Is(err, redis.ErrNil)
				}
				time.Sleep(timeout)
				exists, readErr := redis.Bool(c.connect(leader).Do("EXISTS", key))
				if readErr != nil {
					c.Error(readErr)
				}
				if took > timeout+2*togetherPause || isRejected != (key < 4) || exists == isRejected {
					c.Errorf("write %d: %v after %v; executed: %v", key, err, took, exists)
				}
			})
		}
		clients.Wait()
	})
}

func TestLeaderWithoutAMajorityAbortsAWatchedTransaction(t *testing.T) {
	simulate(t, 0, func(c simulated) {
		conn := c.connect(c.Leader())
		conn.Do("WATCH", "k")
		c.Network.Isolate(c.Leader().State().ID, true)
		began := time.Now()
		if _, err := execIncrements(conn, "k"); !errors.Is(err, redis.ErrNil) || time.Since(began) > timeout {
			c.Errorf("got %v after %v", err, time.Since(began))
		}
	})
}
