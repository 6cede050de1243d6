package rafttest

import (
	"context"
	"encoding/gob"
	"io"
	"maps"
	"sync"
	"testing"
	"time"

	"pontoon.dev/go-shim/raft"
)

const wrongSnapshot = `does not restore the state`

func TestCheckFindsAViewThatExpiresBeforeItsWriter(t *testing.T) {
	expectFailure(t, variant(func(s *saver, c *counts) {
		var view map[string]int
		var age int
		s.apply = func(entry raft.Entry) any {
			c.mu.Lock()
			if age++; age == 20 {
				clear(view)
			}
			c.mu.Unlock()
			return c.Apply(entry)
		}
		s.save = func() (func(io.Writer) error, error) {
			view, age = maps.Clone(c.of), 0
			return func(w io.Writer) error {
				c.mu.Lock()
				defer c.mu.Unlock()
				return gob.NewEncoder(w).Encode(view)
			}, nil
		}
	}), wrongSnapshot)
}

// The FSM stops copying on write when its writer begins, although that still reads.
func TestCheckFindsAViewThatIsReleasedDuringTheWrite(t *testing.T) {
	expectFailure(t, variant(func(s *saver, c *counts) {
		var view map[string]int
		var isReleased bool
		s.apply = func(entry raft.Entry) any {
			c.mu.Lock()
			if isReleased {
				clear(view)
			}
			c.mu.Unlock()
			return c.Apply(entry)
		}
		s.save = func() (func(io.Writer) error, error) {
			view, isReleased = maps.Clone(c.of), false
			return func(w io.Writer) error {
				c.mu.Lock()
				isReleased = true
				c.mu.Unlock()
				w.Write(nil) // a header
				c.mu.Lock()
				defer c.mu.Unlock()
				return gob.NewEncoder(w).Encode(view)
			}, nil
		}
	}), wrongSnapshot)
}

// A writer that slept while it holds the lock would stop the clock, because Submit waits for the lock.
func TestCheckAcceptsAWriterThatLocksOutSubmit(t *testing.T) {
	type service struct {
		*saver
		node *raft.Node
		mu   *sync.Mutex
	}
	Check(t, Spec[service]{
		Command: command, Duration: 2 * time.Minute,
		New: func(node *raft.Node) service {
			c := newCounts()
			return service{&saver{&custom{c, c.Apply, c.Restore}, func() (func(io.Writer) error, error) {
				write, err := c.save()
				return func(w io.Writer) error { c.mu.Lock(); defer c.mu.Unlock(); return write(w) }, err
			}}, node, &c.mu}
		},
		Submit: func(ctx context.Context, s service, command []byte) error {
			s.mu.Lock()
			node := s.node
			s.mu.Unlock()
			_, err := node.Propose(ctx, command)
			return err
		},
	})
}
