package main

import (
	"fmt"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"time"

	"github.com/anishathalye/porcupine"
)

// operation is one on a register: an empty write reads.
type operation struct {
	key, write string
	isSwap     bool // a write that also returns the old value
}

// swapScript is GETSET. Its reply shows whether it was atomic.
const swapScript = "local old = redis.call('get', KEYS[1]) redis.call('set', KEYS[1], ARGV[1]) return old"

// unknownReply stands for the reply to a write that may be executed at any time from its call on.
const unknownReply = "?"

// missing is the reply for a key that was never written.
const missing = "$-1"

// register is the model: a key has the value that was written last.
var register = porcupine.Model{
	Partition: func(history []porcupine.Operation) [][]porcupine.Operation {
		byKey := map[string][]porcupine.Operation{}
		for _, o := range history {
			key := o.Input.(operation).key
			byKey[key] = append(byKey[key], o)
		}
		var parts [][]porcupine.Operation
		for _, part := range byKey {
			parts = append(parts, part)
		}
		return parts
	},
	Init: func() any { return missing },
	Step: func(state, input, output any) (bool, any) {
		if o := input.(operation); o.write != "" {
			return !o.isSwap || output == unknownReply || output == state, o.write
		}
		return output == state, state
	},
	DescribeOperation: func(input, output any) string { return fmt.Sprint(input, " -> ", output) },
}

// workload is clients that read and write registers, and their history.
type workload struct {
	begin   time.Time
	gate    sync.RWMutex // each operation holds it for reading, so Lock pauses the clients
	isOver  atomic.Bool
	started atomic.Int64 // operations; also the source of unique values
	clients sync.WaitGroup

	mu      sync.Mutex
	history []porcupine.Operation
}

func startWorkload(c *cluster, seed uint64) *workload {
	w := &workload{begin: time.Now()}
	first := c.all[0].clients
	for id := range uint64(8) {
		w.clients.Go(func() {
			rng := rand.New(rand.NewPCG(seed, id))
			cl := &client{c: c, at: first}
			defer cl.hangUp()
			for !w.isOver.Load() {
				w.operate(cl, rng)
			}
		})
	}
	c.Cleanup(w.stop)
	return w
}

func (w *workload) operate(cl *client, rng *rand.Rand) {
	w.gate.RLock()
	defer w.gate.RUnlock()
	// All clients move on to new keys together, so that the checker has short histories.
	number := w.started.Add(1)
	o := operation{key: fmt.Sprint("k", number/400, "-", rng.IntN(4))}
	args := []string{"GET", o.key}
	if rng.IntN(2) == 0 {
		o.write = fmt.Sprint(number)
		args = []string{"SET", o.key, o.write}
	}
	if isThroughScript := rng.IntN(3) == 0; isThroughScript && o.write != "" {
		o.isSwap = true
		args = []string{"EVAL", swapScript, "1", o.key, o.write}
	} else if isThroughScript {
		args = []string{"EVAL", "return redis.call('get', KEYS[1])", "1", o.key}
	}
	call := w.now()
	reply, sent, err := cl.do(args...)
	switch {
	case err == nil:
		w.record(o, call, reply, w.now())
	case o.write != "" && sent:
		w.record(o, call, unknownReply, 1<<62)
	}
}

func (w *workload) now() int64 { return time.Since(w.begin).Nanoseconds() }

func (w *workload) record(o operation, call int64, reply string, end int64) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.history = append(w.history, porcupine.Operation{ClientId: len(w.history), Input: o, Call: call, Output: reply, Return: end})
}

// recordState records a copy of the database as reads between call and end, of the keys of the last
// operations. A copy that lacks an acknowledged write thus makes the history fail.
func (w *workload) recordState(db *database, operations int, call, end int64) {
	keys := map[string]bool{}
	w.mu.Lock()
	for _, o := range w.history[max(0, len(w.history)-operations):] {
		keys[o.Input.(operation).key] = true
	}
	w.mu.Unlock()
	for key := range keys {
		reply := missing
		if v, ok := db.get([]byte(key)); ok {
			reply = string(v.data)
		}
		w.record(operation{key: key}, call, reply, end)
	}
}

func (w *workload) stop() {
	w.isOver.Store(true)
	w.clients.Wait()
}

// check fails the test unless the history of the stopped workload is linearizable.
func (w *workload) check(c *cluster) {
	if len(w.history) < 100 {
		c.Errorf("only %d operations", len(w.history))
	}
	for _, part := range register.Partition(w.history) {
		if result := porcupine.CheckOperationsTimeout(register, part, time.Minute); result != porcupine.Ok {
			for _, o := range part {
				c.Logf("%v to %v: %s", time.Duration(o.Call), time.Duration(o.Return), register.DescribeOperation(o.Input, o.Output))
			}
			c.Fatalf("the history of key %s is not linearizable: %v", part[0].Input.(operation).key, result)
		}
	}
}
