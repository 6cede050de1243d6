package main

import (
	"regexp"
	"testing"
)

// counterTest has clients that alternate between reading a counter and raising it by one.
const counterTest = `package kvsrv

import (
	"testing"

	"6.5840/labrpc"
)

func count(t *testing.T, get, put string) *Counter {
	net, server, counter := labrpc.MakeNetwork(), labrpc.MakeServer(), &Counter{}
	defer net.Cleanup()
	server.AddService(labrpc.MakeService(counter))
	net.AddServer("server", server)
	raised := make(chan int)
	for client := 0; client < 10; client++ {
		end := net.MakeEnd(client)
		net.Connect(client, "server")
		net.Enable(client, true)
		go func() {
			n := 0
			for i := 0; i < 200; i++ {
				value, ok := 0, false
				end.Call(get, 0, &value)
				if end.Call(put, value, &ok); ok {
					n++
				}
			}
			raised <- n
		}()
	}
	sum := 0
	for client := 0; client < 10; client++ {
		sum += <-raised
	}
	if sum != counter.value {
		t.Errorf("lost an update: %d of %d", counter.value, sum)
	}
	return counter
}

func TestCounterLocked(t *testing.T) {
	if counter := count(t, "Counter.Get", "Counter.Put"); counter.meetings == 0 {
		t.Error("no Get met a Put")
	}
}

func TestCounterUnlockedGet(t *testing.T) { count(t, "Counter.GetUnlocked", "Counter.Put") }
func TestCounterSplitPut(t *testing.T)    { count(t, "Counter.Get", "Counter.PutSplit") }
`

// counterSource has a correct and a faulty version of each operation.
const counterSource = `package kvsrv

import (
	"sync"
	"time"
)

type Counter struct {
	mu       sync.Mutex
	value    int
	lastPut  time.Duration
	meetings int // of a Get and a Put at one instant
}

var started = time.Now()

func (c *Counter) Get(_ int, value *int) {
	c.mu.Lock()
	defer c.mu.Unlock()
	*value = c.value
	if time.Since(started) == c.lastPut {
		c.meetings++
	}
}

func (c *Counter) GetUnlocked(_ int, value *int) { *value = c.value }

func (c *Counter) Put(old int, ok *bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.lastPut = time.Since(started)
	if *ok = c.value == old; *ok {
		c.value = old + 1
	}
}

func (c *Counter) PutSplit(old int, ok *bool) {
	c.mu.Lock()
	*ok = c.value == old
	c.mu.Unlock()
	if *ok {
		c.mu.Lock()
		c.value = old + 1
		c.mu.Unlock()
	}
}
`

func labWithCounter(t *testing.T) *lab {
	return newLabEvenIfShort(t, 2024, func(dir string) error {
		return writeAll(dir, "src/kvsrv/counter.go", counterSource, "src/kvsrv/counter_test.go", counterTest)
	})
}

// countFiveTimes runs the counter's tests with five seeds, of which some must fail.
func (l *lab) countFiveTimes(flags []string, patterns ...string) {
	l.t.Helper()
	code, out, words := l.run(nil, append([]string{"kvsrv", "-keep", "kvsrv", "-virtual", "-seed", "1", "-count", "5"}, flags...)...)
	for _, want := range patterns {
		if code != 1 || !regexp.MustCompile(want).MatchString(out) {
			l.t.Errorf("exit code %d, and no %q in\n%s%s", code, want, out, words)
		}
	}
}

// Clients must meet at the server both in different and in equal operations.
func TestClientsWithoutRaftLeaveTheirLockstep(t *testing.T) {
	t.Parallel()
	labWithCounter(t).countFiveTimes([]string{"-run", "CounterLocked|CounterSplitPut"},
		`TestCounterLocked +5 +5 +0 `, `TestCounterSplitPut +5 +[0-2] +[3-5] `, `lost an update`)
}

func TestRaceDetectorFindsAGetWithoutALock(t *testing.T) {
	t.Parallel()
	builds(t)
	labWithCounter(t).countFiveTimes([]string{"-race", "-run", "CounterLocked|CounterUnlockedGet"},
		`TestCounterLocked +5 +5 +0 `, `TestCounterUnlockedGet +5 +0 +5 `, `data race`)
}
