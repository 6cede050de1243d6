package kv

import (
	"cmp"
	"encoding/json"
	"math/rand/v2"
	"slices"
	"strconv"
	"sync"
	"time"
)

// loadKeys is the number of distinct keys in a load, as for the clients on sockets.
const loadKeys = 100_000

// load describes calls that are made inside the server's process, on its first group.
type load struct {
	Callers     int // each of which waits for its call, and then makes the next
	PerSecond   int // without Callers: the mean rate of independent calls, at random times
	ReadPercent int
	ValueBytes  int
	Duration    time.Duration
}

// loadResult describes the calls of a load.
type loadResult struct {
	Calls                       int
	Elapsed, Median, Tail, Mean time.Duration // Tail is the 99th percentile
}

// runLoad is the command LOAD. Its argument is a load, and its result a loadResult, both in JSON.
func runLoad(group Group, request []byte) ([]byte, error) {
	var l load
	if err := json.Unmarshal(request, &l); err != nil {
		return nil, err
	}
	run := l.runIndependent
	if l.Callers > 0 {
		run = l.runCallers
	}
	began := time.Now()
	latencies, err := run(group, began.Add(l.Duration))
	if err != nil {
		return nil, err
	}
	result := loadResult{Calls: len(latencies), Elapsed: time.Since(began)}
	slices.Sort(latencies)
	result.Median, result.Tail = latencies[result.Calls/2], latencies[result.Calls*99/100]
	for _, latency := range latencies {
		result.Mean += latency
	}
	result.Mean /= time.Duration(result.Calls)
	return json.Marshal(result)
}

// call reads or writes a random key.
func (l *load) call(group Group) error {
	const keyBytes, firstKey = 16, 1e15
	if rand.IntN(100) < l.ReadPercent {
		_, err := group.Get(strconv.AppendInt(make([]byte, 0, keyBytes), firstKey+rand.Int64N(loadKeys), 10))
		return err
	}
	command := make([]byte, keyBytes+1+l.ValueBytes)
	strconv.AppendInt(command[:0], firstKey+rand.Int64N(loadKeys), 10)
	return group.Propose(command)
}

// runCallers returns the latency of each call. Every caller makes at least one.
func (l *load) runCallers(group Group, end time.Time) ([]time.Duration, error) {
	var running sync.WaitGroup
	latencies, errs := make([][]time.Duration, l.Callers), make([]error, l.Callers)
	for i := range l.Callers {
		running.Go(func() {
			var own []time.Duration
			var err error
			for start := time.Now(); err == nil && (own == nil || start.Before(end)); {
				err = l.call(group)
				took := time.Since(start)
				own, start = append(own, took), start.Add(took)
			}
			latencies[i], errs[i] = own, err
		})
	}
	running.Wait()
	return slices.Concat(latencies...), cmp.Or(errs...)
}

// runIndependent starts each call in a new goroutine, whether the earlier ones have returned or not.
func (l *load) runIndependent(group Group, end time.Time) (latencies []time.Duration, failure error) {
	var running sync.WaitGroup
	var mu sync.Mutex
	meanPause := float64(time.Second) / float64(max(l.PerSecond, 1))
	for next := time.Now(); ; sleepExactly(time.Until(next)) {
		began := time.Now()
		running.Go(func() {
			err := l.call(group)
			took := time.Since(began)
			mu.Lock()
			defer mu.Unlock()
			latencies, failure = append(latencies, took), cmp.Or(failure, err)
		})
		if next = next.Add(time.Duration(rand.ExpFloat64() * meanPause)); next.After(end) {
			break
		}
	}
	running.Wait()
	return latencies, failure
}
