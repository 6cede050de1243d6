package kvtest

// What the clients make of a service that misbehaves: they notice, or the test fails,
// for which each mistake is made in a process of its own.

import (
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"6.5840/models"
	"6.5840/selftest"
	"github.com/anishathalye/porcupine"
)

// store is a service without servers. It may be broken in one way.
type store struct {
	broken string

	mu     sync.Mutex
	values map[string]string
	old    map[string]string // what was there before the last write
	writes int
}

func (s *store) Get(key string) string {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.broken == "stale" {
		return s.old[key]
	}
	return s.values[key]
}

func (s *store) Put(key, value string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.write(key, value)
}

func (s *store) Append(key, value string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	before := s.values[key]
	if s.broken == "reordering" {
		s.write(key, value+before)
		return
	}
	s.write(key, before+value)
}

// write does every hundredth write twice or not at all, if that is how it is
// broken. Needs mu.
func (s *store) write(key, value string) {
	if s.values == nil {
		s.values, s.old = map[string]string{}, map[string]string{}
	}
	s.writes++
	before := s.values[key]
	if s.writes%100 == 0 && s.broken == "forgetful" {
		return
	}
	if s.writes%100 == 0 && s.broken == "repeating" {
		value += strings.TrimPrefix(value, before)
	}
	s.old[key], s.values[key] = before, value
}

// fetching is a store whose Append returns the value, from before or from after it.
type fetching struct {
	*store
	after bool
}

func (s fetching) Append(key, value string) string {
	before := s.Get(key)
	s.store.Append(key, value)
	if s.after {
		return s.Get(key)
	}
	return before
}

// runClients runs n clients for 5 s of virtual time.
func runClients(h *History, s Store, n int, randomkeys bool) []Outcome {
	stop := make(chan struct{})
	time.AfterFunc(5*time.Second, func() { close(stop) })
	outcomes := make([]Outcome, n)
	var wg sync.WaitGroup
	for i := range outcomes {
		wg.Add(1)
		go func(i int) {
			defer wg.Done()
			c := &Client{h: h, id: i, Store: s}
			outcomes[i] = c.Run(i, n, randomkeys, stop)
		}(i)
	}
	wg.Wait()
	return outcomes
}

func TestClients(t *testing.T) {
	for _, tt := range []struct {
		broken     string
		randomkeys bool
		complain   bool
		verdict    porcupine.CheckResult
	}{
		{"", false, false, porcupine.Ok},
		{"", true, false, porcupine.Ok},
		{"stale", false, true, porcupine.Illegal},
		{"stale", true, false, porcupine.Illegal},
		{"forgetful", false, true, porcupine.Illegal},
		{"forgetful", true, false, porcupine.Illegal},
		{"repeating", false, true, porcupine.Illegal},
		{"repeating", true, false, porcupine.Illegal},
		{"reordering", false, true, porcupine.Illegal},
		{"fetching", false, false, porcupine.Ok},
		{"fetching late", false, true, porcupine.Illegal},
	} {
		synctest.Test(t, func(t *testing.T) {
			var ops int32
			h, begun := NewHistory(t, &ops), time.Now()
			s := &store{broken: tt.broken}
			var service Store = s
			if strings.HasPrefix(tt.broken, "fetching") {
				service = fetching{s, tt.broken != "fetching"}
			}
			const n = 3
			complaints, appends := 0, 0
			for i, outcome := range runClients(h, service, n, tt.randomkeys) {
				if outcome.Wrong != "" {
					complaints++
				}
				appends += outcome.Appends
				if wrong := WrongAppends(s.values[strconv.Itoa(i)], i, outcome.Appends); tt.broken == "" && !tt.randomkeys && wrong != "" {
					t.Error(wrong)
				}
			}
			if (complaints > 0) != tt.complain {
				t.Errorf("%+v: %d complaints", tt, complaints)
			}
			if got := porcupine.CheckOperations(models.KvModel, h.operations); got != (tt.verdict == porcupine.Ok) {
				t.Errorf("%+v: linearizable is %v", tt, got)
			}
			if len(h.operations) != int(ops) || len(h.operations) <= appends {
				t.Errorf("%+v: %d operations recorded, %d counted, %d writes", tt, len(h.operations), ops, appends)
			}
			if tt.broken == "" && (appends < 50*n || time.Since(begun) > 5040*time.Millisecond) {
				t.Errorf("%+v: %d writes in %v", tt, appends, time.Since(begun))
			}
		})
	}
}

func TestAppends(t *testing.T) {
	for _, tt := range []struct {
		value string
		count int
		want  string
	}{
		{"", 0, ""},
		{"x 3 0 y", 1, ""},
		{"x 4 0 yx 3 0 yx 4 1 yx 3 1 yx 3 2 y", 2, ""},
		{"x 3 0 yx 3 2 y", 3, `client 3 has appended "x 3 1 y", which is missing`},
		{"x 4 0 y", 1, `client 3 has appended "x 3 0 y", which is missing`},
		{"x 3 0 yx 3 1 yx 3 0 y", 2, `client 3 has appended "x 3 0 y" once, but it is there twice`},
		{"x 3 1 yx 3 0 y", 2, `client 3 has appended "x 3 1 y" later, but it comes before "x 3 0 y"`},
	} {
		if got := WrongAppends(tt.value, 3, tt.count); got != tt.want {
			t.Errorf("%q: %q", tt.value, got)
		}
	}
}

func TestDifference(t *testing.T) {
	long := strings.Repeat("a", 30)
	for want, pair := range map[string][2]string{
		`a value of 0 bytes instead of 1, from byte 0 on "" instead of "a"`: {"", "a"},
		`a value of 61 bytes instead of 31, from byte 10 on "aaaaaaaaaaaaaaaaaaaabaaaaaaaaaaaaaaaaaaa" instead of "aaaaaaaaaaaaaaaaaaaac"`: {
			long + "b" + long, long + "c"},
	} {
		if got := difference(pair[0], pair[1]); got != want {
			t.Errorf("%s", got)
		}
	}
}

func TestCompleteCheckIgnoresTheLimit(t *testing.T) {
	t.Setenv("PONTOON_COMPLETE_CHECKS", "1")
	h := NewHistory(t, new(int32))
	for i := range int64(2000) {
		h.operations = append(h.operations, porcupine.Operation{
			Call: 2 * i, Return: 2*i + 1, Input: models.KvInput{Op: models.OpAppend, Key: "k", Value: "x"}, Output: models.KvOutput{}})
	}
	if got := selftest.Printed(t, func() { h.CheckLinearizable(time.Nanosecond) }); got != "" {
		t.Errorf("printed %q", got)
	}
}

// Forty appends at once, of which a Get shows nothing after all: there are too
// many orders to try.
func TestUndecided(t *testing.T) {
	t.Setenv("PONTOON_COMPLETE_CHECKS", "")
	h := NewHistory(t, new(int32))
	for i := 0; i < 40; i++ {
		h.operations = append(h.operations, porcupine.Operation{
			Call: 1, Return: 2, Input: models.KvInput{Op: models.OpAppend, Key: "k", Value: strconv.Itoa(i)}, Output: models.KvOutput{}})
	}
	h.operations = append(h.operations, porcupine.Operation{
		Call: 3, Return: 4, Input: models.KvInput{Key: "k"}, Output: models.KvOutput{Value: "nothing"}})
	got := selftest.Printed(t, func() { h.CheckLinearizable(time.Millisecond) })
	if want := "info: the linearizability check ran out of time, the history is taken for linearizable\n"; got != want {
		t.Errorf("printed %q", got)
	}
}

func TestFailures(t *testing.T) {
	written := func(count int, wrong string, randomkeys bool) func(c *Client) {
		return func(c *Client) {
			c.Append("7", Value(7, 0))
			c.Audit(7, Outcome{Appends: count, Wrong: wrong}, randomkeys)
		}
	}
	history := func(broken string) func(c *Client) {
		return func(c *Client) {
			runClients(c.h, &store{broken: broken}, 3, true)
			c.h.CheckLinearizable(time.Second)
		}
	}
	for _, c := range []struct {
		name string
		make func(c *Client)
		want string // in the output, if the test fails; "" if it must pass
	}{
		{"all written", written(1, "", false), ""},
		{"not all written", written(2, "", false), `client 7 has appended "x 7 1 y", which is missing`},
		{"not all written to random keys", written(2, "", true), ""},
		{"a complaint", written(1, "this went wrong", true), "this went wrong"},
		{"the value", func(c *Client) { c.Check("k", "") }, ""},
		{"another value", func(c *Client) { c.Check("k", "v") }, `Get("k") returned "", not "v"`},
		{"no Append", func(c *Client) { c.Store = nil; c.Append("k", "v") }, "has no method Append"},
		{"linearizable", history(""), ""},
		{"not linearizable", history("stale"), "the history is not linearizable; see "},
	} {
		t.Run(c.name, func(t *testing.T) {
			temp := t.TempDir()
			out, passed := selftest.Child(t, func() {
				synctest.Test(t, func(t *testing.T) { c.make(NewHistory(t, new(int32)).Client(&store{})) })
			}, "TMPDIR="+temp)
			if out == "" {
				return
			}
			if passed != (c.want == "") || !strings.Contains(out, c.want) || !passed && !strings.Contains(out, "--- FAIL") {
				t.Errorf("passes: %v; the output should have %q:\n%s", passed, c.want, out)
			}
			if pictures, _ := filepath.Glob(filepath.Join(temp, "kv-history-*.html")); (len(pictures) == 1) != (c.name == "not linearizable") {
				t.Errorf("the pictures of bad histories are %v", pictures)
			}
		})
	}
}
