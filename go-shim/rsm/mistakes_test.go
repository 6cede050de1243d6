package rsm_test

import (
	"errors"
	"strings"
	"testing"

	"pontoon.dev/go-shim/raft"
	"pontoon.dev/go-shim/raft/rafttest"
	"pontoon.dev/go-shim/rsm"
)

// bufferedEcho returns each command in the same buffer.
type bufferedEcho struct {
	counter
	buffer []byte
}

func (b *bufferedEcho) Apply(command []byte) []byte {
	b.buffer = append(b.buffer[:0], command...)
	return b.buffer
}

func startWrapped(c *rafttest.Cluster, log rsm.Log, node **raft.Node, machine rsm.Machine) *rsm.RSM {
	r, err := rsm.New(log, rsm.Config{Machine: machine})
	if err != nil {
		c.Fatal(err)
	}
	c.New = func(config raft.Config) (*raft.Node, error) {
		*node, err = raft.New(config, r, c.Stores[1], c.Network.Endpoint(1))
		return *node, err
	}
	c.StartAll()
	c.Leader()
	return r
}

func TestResultsShareNoMemory(t *testing.T) {
	rafttest.Run(t, 1, func(c *rafttest.Cluster) {
		var log countingLog
		r := startWrapped(c, &log, &log.Node, &bufferedEcho{})
		client, err := r.Open(c.Context())
		if err != nil {
			c.Fatal(err)
		}
		for attempt := range 3 {
			result, err := r.SubmitOnce(c.Context(), client, 1, []byte("alice"))
			read, readErr := r.Submit(c.Context(), []byte("bob"))
			_, laterErr := r.Submit(c.Context(), []byte("eve"))
			if err := errors.Join(err, readErr, laterErr); err != nil || string(result) != "alice" || string(read) != "bob" {
				c.Fatalf("attempt %d has the results %q and %q: %v", attempt, result, read, err)
			}
			clear(result)
		}
	})
}

// anonymousLog is a wrapper whose Identity is a stub.
type anonymousLog struct{ *raft.Node }

func (*anonymousLog) Identity() raft.Identity { return raft.Identity{} }

func TestLogThatHidesTheIdentityOpensNoSession(t *testing.T) {
	rafttest.Run(t, 1, func(c *rafttest.Cluster) {
		var log anonymousLog
		r := startWrapped(c, &log, &log.Node, &counter{})
		if _, err := r.Open(c.Context()); !errors.Is(err, raft.ErrConfig) || !strings.Contains(err.Error(), "Identity") {
			c.Errorf("got %v, want an ErrConfig that names Identity", err)
		}
	})
}
