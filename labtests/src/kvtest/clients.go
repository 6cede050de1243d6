// Package kvtest has what the tests of the key/value labs until 2024 have in common:
// clients, what these do, and what may be demanded of what they get. A test fails in
// its own goroutine: a client tells what went wrong.
package kvtest

import (
	"fmt"
	"math/rand"
	"os"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"6.5840/models"
	"github.com/anishathalye/porcupine"
)

// Store is what a client sees of the service: a Clerk. It has a method Append, too,
// which returns what the value was before, or nothing.
type Store interface {
	Get(key string) string
	Put(key string, value string)
}

// History is what the clients of one test have done.
type History struct {
	t       *testing.T
	ops     *int32 // atomic; counts operations
	clients int
	moment  int64 // atomic; a clock that ticks whenever an operation begins or ends

	mu         sync.Mutex
	operations []porcupine.Operation
}

// NewHistory begins the history of a test, which counts operations in ops.
func NewHistory(t *testing.T, ops *int32) *History { return &History{t: t, ops: ops} }

// Client counts and records its operations. Each belongs to one goroutine.
type Client struct {
	Store  Store
	Paused time.Duration // how long it has waited of its own accord
	h      *History
	id     int
}

// Client makes a client of a service.
func (h *History) Client(store Store) *Client {
	h.clients++
	return &Client{Store: store, h: h, id: h.clients - 1}
}

// do does one operation. What f returns is of interest for those that read.
func (c *Client) do(op uint8, key, value string, f func() string) string {
	atomic.AddInt32(c.h.ops, 1)
	begun := time.Now()
	// Of moments, unlike of times, no two are equal.
	call := atomic.AddInt64(&c.h.moment, 1)
	got := f()
	end := atomic.AddInt64(&c.h.moment, 1)

	c.h.mu.Lock()
	c.h.operations = append(c.h.operations, porcupine.Operation{
		ClientId: c.id, Call: call, Return: end,
		Input:  models.KvInput{Op: op, Key: key, Value: value},
		Output: models.KvOutput{Value: got},
	})
	c.h.mu.Unlock()

	if time.Since(begun) == 0 {
		// This is virtual time, where only waiting takes any: clients who never
		// wait would not let five seconds pass.
		pause := time.Duration(1+rand.Intn(39)) * time.Millisecond
		c.Paused += pause
		time.Sleep(pause)
	}
	return got
}

// Get implements Store.
func (c *Client) Get(key string) string {
	return c.do(models.OpGet, key, "", func() string { return c.Store.Get(key) })
}

// Put implements Store.
func (c *Client) Put(key, value string) {
	c.do(models.OpPut, key, value, func() string { c.Store.Put(key, value); return "" })
}

// Append appends, and returns what the value was before, if known.
func (c *Client) Append(key, value string) (before string, known bool) {
	switch store := c.Store.(type) {
	case interface {
		Append(key, value string) string
	}:
		return c.do(models.OpFetchAppend, key, value, func() string { return store.Append(key, value) }), true
	case interface{ Append(key, value string) }:
		c.do(models.OpAppend, key, value, func() string { store.Append(key, value); return "" })
	default:
		c.h.t.Errorf("%T has no method Append", store)
	}
	return "", false
}

// Check demands a value.
func (c *Client) Check(key, want string) {
	c.h.t.Helper()
	if got := c.Get(key); got != want {
		c.h.t.Fatalf("Get(%q) returned %q, not %q", key, got, want)
	}
}

// Value is the j-th that client number i writes.
func Value(i, j int) string {
	return fmt.Sprintf("x %d %d y", i, j)
}

// WrongAppends tells what is wrong with a value to which client number i has
// appended its first count values, "" if each is there once and in order.
func WrongAppends(value string, i, count int) string {
	last := -1
	for j := 0; j < count; j++ {
		want := Value(i, j)
		at := strings.Index(value, want)
		switch {
		case at < 0:
			return fmt.Sprintf("client %d has appended %q, which is missing", i, want)
		case strings.LastIndex(value, want) != at:
			return fmt.Sprintf("client %d has appended %q once, but it is there twice", i, want)
		case at < last:
			return fmt.Sprintf("client %d has appended %q later, but it comes before %q", i, want, Value(i, j-1))
		}
		last = at
	}
	return ""
}

// Outcome is what became of a client.
type Outcome struct {
	Appends int    // with these numbers from 0
	Wrong   string // what went wrong, if anything
}

// Run is what client number i of n does until stop is closed. With random keys it
// shares its keys with the others, else it has one to itself.
func (c *Client) Run(i, n int, randomkeys bool, stop <-chan struct{}) Outcome {
	key := strconv.Itoa(i)
	expected := ""
	if !randomkeys {
		c.Put(key, "")
	}
	for j := 0; ; {
		select {
		case <-stop:
			return Outcome{Appends: j}
		default:
		}
		if randomkeys {
			key = strconv.Itoa(rand.Intn(n))
		}
		value := Value(i, j)
		switch p := rand.Intn(1000); {
		case p < 500:
			if before, known := c.Append(key, value); known && !randomkeys && before != expected {
				return Outcome{Wrong: fmt.Sprintf("client %d appended to %s in its own key", i, difference(before, expected))}
			}
			expected += value
			j++
		case randomkeys && p < 550: // a tenth of the rest
			c.Put(key, value)
			j++
		default:
			if got := c.Get(key); !randomkeys && got != expected {
				return Outcome{Wrong: fmt.Sprintf("client %d got %s of its own key", i, difference(got, expected))}
			}
		}
	}
}

// Audit demands that client number i had no complaint, and that its key holds what
// it has written.
func (c *Client) Audit(i int, outcome Outcome, randomkeys bool) {
	t := c.h.t
	t.Helper()
	if outcome.Wrong != "" {
		t.Fatal(outcome.Wrong)
	}
	value := c.Get(strconv.Itoa(i))
	if randomkeys {
		return // what it should be is for the history to tell
	}
	if wrong := WrongAppends(value, i, outcome.Appends); wrong != "" {
		t.Fatal(wrong)
	}
}

// OneKey has five clients append to the same key at once, and demands that each value is
// there once, and each client's are in order.
func (h *History) OneKey(makeClerk func() Store) {
	const clients = 5
	const appends = 10
	auditor := h.Client(makeClerk())
	auditor.Put("k", "")

	var done sync.WaitGroup
	for i := 0; i < clients; i++ {
		done.Add(1)
		go func(i int, c *Client) {
			defer done.Done()
			for j := 0; j < appends; j++ {
				c.Append("k", Value(i, j))
			}
		}(i, h.Client(makeClerk()))
	}
	done.Wait()

	value := auditor.Get("k")
	for i := 0; i < clients; i++ {
		if wrong := WrongAppends(value, i, appends); wrong != "" {
			h.t.Fatal(wrong)
		}
	}
}

// difference describes a value in contrast to another, both maybe long.
func difference(got, want string) string {
	at := 0
	for at < len(got) && at < len(want) && got[at] == want[at] {
		at++
	}
	from := at - 20
	if from < 0 {
		from = 0
	}
	excerpt := func(s string) string {
		if len(s) > at+20 {
			s = s[:at+20]
		}
		return s[from:]
	}
	return fmt.Sprintf("a value of %d bytes instead of %d, from byte %d on %q instead of %q",
		len(got), len(want), from, excerpt(got), excerpt(want))
}

// CheckLinearizable demands that the history is linearizable, unless that takes
// longer than limit to find out. All operations have ended.
func (h *History) CheckLinearizable(limit time.Duration) {
	h.t.Helper()
	h.mu.Lock()
	defer h.mu.Unlock()
	if os.Getenv("PONTOON_COMPLETE_CHECKS") != "" {
		limit = 0 // none
	}
	switch porcupine.CheckOperationsTimeout(models.KvModel, h.operations, limit) {
	case porcupine.Illegal:
		h.t.Fatalf("the history is not linearizable; %s", h.picture(limit))
	case porcupine.Unknown:
		fmt.Printf("info: the linearizability check ran out of time, the history is taken for linearizable\n")
	}
}

// picture draws the history and says where it is.
func (h *History) picture(limit time.Duration) string {
	_, info := porcupine.CheckOperationsVerbose(models.KvModel, h.operations, limit)
	file, err := os.CreateTemp("", "kv-history-*.html")
	if err == nil {
		err = porcupine.Visualize(models.KvModel, info, file)
		file.Close()
	}
	if err != nil {
		return fmt.Sprintf("no picture of it: %v", err)
	}
	return "see " + file.Name()
}
