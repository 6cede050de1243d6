package main

import (
	"fmt"
	"math/rand/v2"
	"testing"
	"time"

	"pontoon.dev/go-shim/raft/rafttest"
)

func TestCountersSurviveFaults(t *testing.T) {
	rafttest.Check(t, rafttest.Spec[*counters]{
		Open: func(dir string) (*counters, error) {
			c := &counters{path: dir + "/state.db"}
			return c, c.open()
		},
		State: func(c *counters) any {
			values, err := c.all()
			return []any{values, err}
		},
		Command:  func(random *rand.Rand) []byte { return fmt.Append(nil, "name", random.IntN(20)) },
		Duration: 2 * time.Minute, // every command syncs a real file on each server
	})
}
