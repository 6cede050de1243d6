package shardgrp

import (
	"fmt"
	"math/rand/v2"
	"sync"
	"testing"
	"testing/synctest"
	"time"
)

// unreliable returns a Call that loses replies, and delivers some requests long after reporting them lost.
func (l *line) unreliable(seed uint64) Call {
	var mu sync.Mutex
	random := rand.New(rand.NewPCG(seed, 0))
	return func(server string, request []byte) ([]byte, bool) {
		mu.Lock()
		fault, delay := random.IntN(5), time.Duration(random.IntN(30))*time.Millisecond
		mu.Unlock()
		time.Sleep(delay)
		if fault == 0 {
			time.AfterFunc(50*delay, func() { l.call(server, request) })
			return nil, false
		}
		reply, _ := l.call(server, request)
		return reply, fault != 1
	}
}

func TestCompetingControllersAndLateRequestsLoseNoWrite(t *testing.T) {
	for seed := range uint64(20) {
		synctest.Test(t, func(t *testing.T) {
			w := newWorld(3)
			defer w.stop()
			l := w.line(0, false)
			l.controller().Init(configOf(1, 1, 1, 1, 1))
			call := l.unreliable(seed)
			var all sync.WaitGroup
			for shard := range shards {
				all.Go(func() {
					random := rand.New(rand.NewPCG(seed, uint64(shard)))
					owner := func() int { return 1 + random.IntN(3) }
					for num := 2; num < 15; num++ {
						NewController(l, By(call)).ChangeTo(configOf(num, owner(), owner(), owner(), owner()))
					}
				})
				all.Go(func() {
					clerk := NewClerk(l.controller(), call, func(string) int { return shard })
					for version := range uint64(40) {
						outcome := clerk.Put("k", fmt.Sprint(version), version)
						value, next := clerk.Get("k")
						if (outcome != OK && outcome != Maybe) || value != fmt.Sprint(version) || next != version+1 {
							t.Errorf("seed %d: Put of version %d returned %d, and then Get %q with version %d", seed, version, outcome, value, next)
							return
						}
					}
				})
			}
			all.Wait()
			time.Sleep(time.Minute) // the late requests arrive
			last, _ := l.controller().read()
			w.checkOwners(t, last.Now.Shards...)
		})
	}
}
