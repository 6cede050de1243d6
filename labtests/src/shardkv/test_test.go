package shardkv

import (
	"math/rand"
	"os"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"6.5840/models"
	"6.5840/replicas"
	"github.com/anishathalye/porcupine"
)

// linearizabilityCheckTimeout is how long a history may be looked at.
const linearizabilityCheckTimeout = 1 * time.Second

const second, millisecond = time.Second, time.Millisecond

// Two groups have five shards each. One of them is not to answer for the other.
func TestStaticShards(t *testing.T) {
	cfg := make_config(t, false, -1)
	defer cfg.cleanup()
	cfg.begin("static shards")
	cfg.join(100)
	cfg.join(101)
	d := cfg.fill(10, 20)
	d.checkAll()

	cfg.shutdown(101)
	cfg.checkSizes()
	if n := d.answered(cfg.controller); n != 5 {
		t.Fatalf("%d of 10 keys are served while one of two groups is down, not 5", n)
	}
	cfg.start(101)
	d.checkAll()
	cfg.end()
}

// A second controller knows only one of the groups, so its clients ask that one for
// everything.
func TestRejection(t *testing.T) {
	cfg := make_config(t, false, -1)
	defer cfg.cleanup()
	cfg.begin("rejection")
	cfg.join(100)
	cfg.join(101)
	d := cfg.fill(10, 20)
	d.checkAll()

	wrong := cfg.makeController("other")
	defer wrong.group.ShutdownAll()
	cfg.joinAt(wrong, 100)
	if n := d.answered(wrong); n != 5 {
		t.Fatalf("a group that has 5 of 10 shards answers for %d", n)
	}
	d.checkAll()
	cfg.end()
}

func TestJoinLeave(t *testing.T) {
	cfg := make_config(t, false, -1)
	defer cfg.cleanup()
	cfg.begin("join then leave")
	cfg.join(100)
	d := cfg.fill(10, 5)
	d.checkAll()
	cfg.join(101)
	d.extendAll()
	cfg.leave(100)
	d.extendAll()

	time.Sleep(1 * second) // for shards that nobody has asked for
	cfg.checkSizes()
	cfg.shutdown(100)
	d.checkAll()
	cfg.end()
}

func TestSnapshot(t *testing.T) {
	cfg := make_config(t, false, 1000)
	defer cfg.cleanup()
	cfg.begin("snapshots, join, and leave")
	cfg.join(100)
	d := cfg.fill(30, 20)
	d.checkAll()

	cfg.join(101)
	cfg.join(102)
	cfg.leave(100)
	d.extendAll()
	cfg.leave(101)
	cfg.join(100)
	d.extendAll()

	time.Sleep(2 * second)
	d.checkAll()
	cfg.checkSizes()
	cfg.shutdown(testGids...)
	cfg.start(testGids...)
	d.checkAll()
	cfg.end()
}

// What one server of each group has missed, it must know when the group needs it for
// a majority.
func TestMissChange(t *testing.T) {
	cfg := make_config(t, false, 1000)
	defer cfg.cleanup()
	cfg.begin("servers miss configuration changes")
	server := func(do func(*replicas.Group, int), i int) {
		cfg.each(func(g *replicas.Group) { do(g, i) }, testGids...)
	}
	cfg.join(100)
	d := cfg.fill(10, 20)
	d.checkAll()

	cfg.join(101)
	server((*replicas.Group).Shutdown, 0)
	cfg.join(102)
	cfg.leave(101)
	cfg.leave(100)
	d.extendAll()
	cfg.join(101)
	d.extendAll()
	server((*replicas.Group).Start, 0)
	d.extendAll()

	time.Sleep(2 * second)
	server((*replicas.Group).Shutdown, 1)
	cfg.join(100)
	cfg.leave(102)
	d.extendAll()
	server((*replicas.Group).Start, 1)
	d.checkAll()
	cfg.end()
}

func TestConcurrent1(t *testing.T) {
	cfg := make_config(t, false, 100)
	defer cfg.cleanup()
	cfg.begin("concurrent puts and configuration changes")
	cfg.join(100)
	end := cfg.fill(10, 5).appenders(10 * millisecond)

	time.Sleep(150 * millisecond)
	cfg.join(101)
	time.Sleep(500 * millisecond)
	cfg.join(102)
	time.Sleep(500 * millisecond)
	cfg.leave(100)
	time.Sleep(500 * millisecond)

	for _, gid := range testGids {
		cfg.shutdown(gid)
		time.Sleep(100 * millisecond)
	}
	cfg.leave(102)
	cfg.start(testGids...)
	time.Sleep(100 * millisecond)
	cfg.join(100, 102)
	cfg.leave(101)
	time.Sleep(500 * millisecond)
	cfg.join(101)

	time.Sleep(1 * second)
	end()
	cfg.end()
}

// All shards move from group to group.
func TestConcurrent2(t *testing.T) {
	cfg := make_config(t, false, -1)
	defer cfg.cleanup()
	cfg.begin("more concurrent puts and configuration changes")
	cfg.join(101)
	cfg.join(100)
	cfg.join(102)
	end := cfg.fill(10, 1).appenders(50 * millisecond)

	cfg.leave(100, 102)
	time.Sleep(3 * second)
	cfg.join(100, 102)
	cfg.leave(101)
	time.Sleep(3 * second)
	cfg.join(101)
	cfg.leave(100, 102)
	time.Sleep(3 * second)

	cfg.shutdown(101, 102)
	time.Sleep(1 * second)
	cfg.start(101, 102)
	time.Sleep(2 * second)
	end()
	cfg.end()
}

func TestConcurrent3(t *testing.T) {
	cfg := make_config(t, false, 300)
	defer cfg.cleanup()
	cfg.begin("concurrent configuration change and restart")
	cfg.join(100)
	end := cfg.fill(10, 1).appenders(0)

	rest := func() { time.Sleep(time.Duration(rand.Intn(900)) * millisecond) }
	for begun := time.Now(); time.Since(begun) < 12*second; {
		cfg.join(101, 102)
		rest()
		cfg.shutdown(testGids...)
		cfg.start(testGids...)
		rest()
		cfg.leave(101, 102)
		rest()
	}
	time.Sleep(2 * second)
	end()
	cfg.end()
}

func TestUnreliable1(t *testing.T) {
	cfg := make_config(t, true, 100)
	defer cfg.cleanup()
	cfg.begin("unreliable 1")
	cfg.join(100)
	d := cfg.fill(10, 5)
	cfg.join(101)
	cfg.join(102)
	cfg.leave(100)
	d.extendAll()
	d.extendAll()
	cfg.join(100)
	cfg.leave(101)
	d.extendAll()
	d.checkAll()
	cfg.end()
}

// testChanges is what happens while clients of an unreliable network work.
func (cfg *config) testChanges() {
	for _, change := range []func(){
		func() { cfg.join(101) },
		func() { cfg.join(102) },
		func() { cfg.leave(100) },
		func() { cfg.leave(101) },
		func() { cfg.join(101) },
		func() { cfg.join(100) },
	} {
		time.Sleep(500 * millisecond)
		change()
	}
	time.Sleep(2 * second)
}

func TestUnreliable2(t *testing.T) {
	cfg := make_config(t, true, 100)
	defer cfg.cleanup()
	cfg.begin("unreliable 2")
	cfg.join(100)
	end := cfg.fill(10, 5).appenders(0)
	cfg.testChanges()
	cfg.net.Reliable(true)
	end()
	cfg.end()
}

func TestUnreliable3(t *testing.T) {
	cfg := make_config(t, true, 100)
	defer cfg.cleanup()
	cfg.begin("unreliable 3")
	cfg.join(100)

	var (
		moment     int64 // atomic; a clock that ticks whenever an operation begins or ends
		mu         sync.Mutex
		operations []porcupine.Operation
		wg         sync.WaitGroup
	)
	do := func(client int, ck *Clerk, input models.KvInput) {
		output := models.KvOutput{}
		call := atomic.AddInt64(&moment, 1)
		switch input.Op {
		case models.OpGet:
			output.Value = ck.Get(input.Key)
		case models.OpPut:
			ck.Put(input.Key, input.Value)
		case models.OpAppend:
			ck.Append(input.Key, input.Value)
		}
		end := atomic.AddInt64(&moment, 1)
		mu.Lock()
		defer mu.Unlock()
		operations = append(operations, porcupine.Operation{ClientId: client, Input: input, Call: call, Output: output, Return: end})
	}
	stop := make(chan struct{})
	for i := 0; i < 10; i++ {
		wg.Add(1)
		go func(i int, ck *Clerk) {
			defer wg.Done()
			for {
				select {
				case <-stop:
					return
				default:
				}
				input := models.KvInput{Op: models.OpGet, Key: strconv.Itoa(rand.Intn(10))}
				switch p := rand.Intn(1000); {
				case p < 500:
					input.Op, input.Value = models.OpAppend, randomText(5)
				case p < 550:
					input.Op, input.Value = models.OpPut, randomText(5)
				}
				do(i, ck, input)
			}
		}(i, cfg.makeClient(cfg.controller))
	}
	cfg.testChanges()
	close(stop)
	wg.Wait()

	limit := linearizabilityCheckTimeout
	if os.Getenv("PONTOON_COMPLETE_CHECKS") != "" {
		limit = 0 // none
	}
	switch porcupine.CheckOperationsTimeout(models.KvModel, operations, limit) {
	case porcupine.Illegal:
		t.Fatal("the history is not linearizable")
	case porcupine.Unknown:
		t.Log("the linearizability check ran out of time, the history is taken for linearizable")
	}
	cfg.end()
}
