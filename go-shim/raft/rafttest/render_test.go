package rafttest

import (
	"bytes"
	"container/list"
	"errors"
	"sync"
	"sync/atomic"
	"testing"
	"time"
)

func TestRenderComparesContent(t *testing.T) {
	type state struct {
		mu      sync.Mutex
		words   sync.Map
		current atomic.Pointer[int]
		byName  map[string]*int
		recent  *list.List
		at      time.Time
		err     error
		items   []any
		notify  func()
	}
	now := time.Now()
	build := func(change func(s *state)) []byte {
		one, other := 1, 1
		s := &state{byName: map[string]*int{"a": &one, "b": &other}, recent: list.New(), at: now, err: errors.New("full")}
		s.current.Store(&one)
		for i := range 50 {
			s.words.Store(i, struct{ at time.Time }{now})
			s.recent.PushBack(i)
		}
		change(s)
		return render(s)
	}
	want := build(func(*state) {})
	for name, change := range map[string]func(s *state){
		"nothing":        func(*state) {},
		"held lock":      func(s *state) { s.mu.Lock() },
		"shared pointer": func(s *state) { s.byName["b"] = s.byName["a"] },
		"time zone":      func(s *state) { s.at = now.Round(0).In(time.FixedZone("east", 3600)) },
		"empty slice":    func(s *state) { s.items = []any{} },
		"function":       func(s *state) { s.notify = func() {} },
	} {
		if got := build(change); !bytes.Equal(got, want) {
			a, b := excerpts(want, got)
			t.Errorf("%s makes a difference:\n%s\n%s", name, a, b)
		}
	}
	for name, change := range map[string]func(s *state){
		"sync.Map":       func(s *state) { s.words.Delete(7) },
		"atomic pointer": func(s *state) { s.current.Store(new(int)) },
		"pointer in map": func(s *state) { *s.byName["b"] = 2 },
		"order of list":  func(s *state) { s.recent.MoveToFront(s.recent.Back()) },
		"instant":        func(s *state) { s.at = now.Add(1) },
		"error":          func(s *state) { s.err = nil },
		"element":        func(s *state) { s.items = []any{nil} },
	} {
		if bytes.Equal(build(change), want) {
			t.Errorf("%s makes no difference", name)
		}
	}
}
