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
	Calls                             int
	Elapsed, Median, Tail, Mean       time.Duration // Tail is the 99th percentile
	ReadMean, WriteMean, FastestWrite time.Duration // 0 without such a call
}

// latencies has the duration of each call.
type latencies struct{ reads, writes []time.Duration }

func (l *latencies) add(isRead bool, took time.Duration) {
	if isRead {
		l.reads = append(l.reads, took)
	} else {
		l.writes = append(l.writes, took)
	}
}

func mean(durations []time.Duration) (sum time.Duration) {
	for _, d := range durations {
		sum += d
	}
	return sum / time.Duration(max(len(durations), 1))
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
	took, err := run(group, began.Add(l.Duration))
	if err != nil {
		return nil, err
	}
	result := loadResult{Elapsed: time.Since(began), ReadMean: mean(took.reads), WriteMean: mean(took.writes)}
	all := slices.Concat(took.reads, took.writes)
	slices.Sort(all)
	result.Calls, result.Mean = len(all), mean(all)
	result.Median, result.Tail = all[len(all)/2], all[len(all)*99/100]
	if len(took.writes) > 0 {
		result.FastestWrite = slices.Min(took.writes)
	}
	return json.Marshal(result)
}

// call reads or writes a random key.
func (l *load) call(group Group) (isRead bool, err error) {
	const keyBytes, firstKey = 16, 1e15
	if rand.IntN(100) < l.ReadPercent {
		_, err := group.Get(strconv.AppendInt(make([]byte, 0, keyBytes), firstKey+rand.Int64N(loadKeys), 10))
		return true, err
	}
	command := make([]byte, keyBytes+1+l.ValueBytes)
	strconv.AppendInt(command[:0], firstKey+rand.Int64N(loadKeys), 10)
	return false, group.Propose(command)
}

// runCallers returns the latency of each call. Every caller makes at least one.
func (l *load) runCallers(group Group, end time.Time) (all latencies, failure error) {
	var running sync.WaitGroup
	each, errs := make([]latencies, l.Callers), make([]error, l.Callers)
	for i := range l.Callers {
		running.Go(func() {
			var own latencies
			for start := time.Now(); ; {
				isRead, err := l.call(group)
				took := time.Since(start)
				own.add(isRead, took)
				start = start.Add(took)
				if err != nil || !start.Before(end) {
					each[i], errs[i] = own, err
					return
				}
			}
		})
	}
	running.Wait()
	for _, own := range each {
		all.reads = append(all.reads, own.reads...)
		all.writes = append(all.writes, own.writes...)
	}
	return all, cmp.Or(errs...)
}

// runIndependent starts each call in a new goroutine, whether the earlier ones have returned or not.
func (l *load) runIndependent(group Group, end time.Time) (all latencies, failure error) {
	var running sync.WaitGroup
	var mu sync.Mutex
	meanPause := float64(time.Second) / float64(max(l.PerSecond, 1))
	for next := time.Now(); ; sleepExactly(time.Until(next)) {
		began := time.Now()
		running.Go(func() {
			isRead, err := l.call(group)
			took := time.Since(began)
			mu.Lock()
			defer mu.Unlock()
			all.add(isRead, took)
			failure = cmp.Or(failure, err)
		})
		if next = next.Add(time.Duration(rand.ExpFloat64() * meanPause)); next.After(end) {
			break
		}
	}
	running.Wait()
	return all, failure
}
